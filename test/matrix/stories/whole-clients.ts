import assert from "node:assert/strict";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { GroupView } from "../../../src/model/views.ts";
import { PASSWORD } from "../../files/smb.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { witnessCredentials } from "../deployments/witness.ts";
import { PROFILE } from "../site.ts";
import { GIB, report } from "./pool-site.ts";
import { aptInstall, askAny, DETECTION_TIME, musterOn, ownerOf, sh, until, untilRecovered } from "./whole-site.ts";

/**
 * On whole machines, `status` must follow what clients of nginx and Samba see: after a change of the firewall, with a
 * module of Samba that is not installed, after restarts of the network, and after a power-off.
 */

const WEB = "10.77.0.60";
const FILES = "10.77.0.61";
type Nodes = readonly [LabHost, LabHost];

/** Debian's file begins with `flush ruleset`, so the restart also removes Muster's tables. */
const BLOCK_WEB = `
cp /etc/nftables.conf /root/nftables.conf
echo 'add rule inet filter input iifname != lo tcp dport 80 drop' >> /etc/nftables.conf
systemctl restart nftables`;
const UNBLOCK_WEB = "cp /root/nftables.conf /etc/nftables.conf; systemctl restart nftables";

async function createRoles(lab: Lab, [n1]: Nodes): Promise<void> {
  const muster = musterOn(n1);
  await muster(`cluster set DetectionTime=${DETECTION_TIME}`);
  await muster("network set 'Network 1' Role=both");
  await muster(`witness set daemon Address=10.77.0.3:3345 ${await witnessCredentials(lab.host("witness"))}`);
  await muster("pool create main --device n1:/dev/ubdb --device n2:/dev/ubdb");
  await muster(`role create web --unit nginx --address ${WEB} --port 80 --fix`);
  await muster(`role create files --template file-server --size 1G --address ${FILES}`);
  await muster("share user add alice --password-file -", PASSWORD);
  await muster("share add docs --write everyone");
}

async function isServed({ client }: Lab): Promise<boolean> {
  return (await client.run(["curl", "--fail", "--silent", "--max-time", "5", `http://${WEB}/`])).code === 0;
}

async function untilStatus(node: LabHost, pattern: RegExp): Promise<void> {
  let status = "";
  const isShown = async (): Promise<boolean> =>
    pattern.test((status = await sh(node, "muster status || :")).replaceAll(/\s+/g, " "));
  await until(() => `status shows ${pattern}:\n${status}`, isShown);
  report(status);
}

async function untilChecked(lab: Lab, nodes: Nodes): Promise<void> {
  await untilRecovered(nodes);
  const isReached = async (): Promise<boolean> =>
    (await askAny<GroupView>(nodes, "/v1/groups/web"))?.clientCheck?.state === "reachable";
  await until("the other node reaches nginx", isReached);
  assert.ok(await isServed(lab));
}

async function changeFirewall(lab: Lab): Promise<void> {
  const owner = await ownerOf(lab, "web");
  await sh(owner, BLOCK_WEB);
  await untilStatus(owner, new RegExp(`can no longer connect to ${WEB}:80`));
  assert.equal(await isServed(lab), false);
  assert.equal((await ownerOf(lab, "web")).name, owner.name, "the role has moved unasked");
  await sh(owner, UNBLOCK_WEB);
}

async function breakShare([n1]: Nodes): Promise<void> {
  const setOptions = async (options: string): Promise<void> => {
    await musterOn(n1)(`resource set 'files server' 'SambaOptions=${options}'`);
    await musterOn(n1)("resource restart 'files server'");
  };
  await setOptions("vfs objects=absent");
  await untilStatus(n1, /share 'docs'.*module 'absent'/);
  await setOptions("server smb encrypt=desired");
}

/** Three are more than the restarts and failovers that a role has by default. */
async function restartNetworks(lab: Lab, nodes: Nodes): Promise<void> {
  for (let count = 0; count < 3; count++) {
    await sh(await ownerOf(lab, "web"), "systemctl stop networking; sleep 8; systemctl start networking");
    await untilChecked(lab, nodes);
  }
}

async function powerOff(lab: Lab, nodes: Nodes): Promise<void> {
  const owner = await ownerOf(lab, "web");
  const survivor = nodes.find(({ name }) => name !== owner.name)!;
  await lab.powerOff(owner.name);
  const lostMs = Date.now();
  await until("nginx answers again", () => isServed(lab), { everyMs: 500 });
  report(`A client has waited for ${Math.round((Date.now() - lostMs) / 1_000)} s.`);
  const account = new RegExp(`The outage lasted about .* the loss of ${owner.name}`);
  const show = async (): Promise<string> => (await sh(survivor, "muster role show web")).replaceAll(/\s+/g, " ");
  await until("the role's page has an account of the outage", async () => account.test(await show()));
  report(await sh(survivor, "muster role show web"));
}

install(WHOLE_PROGRAMS);
const kernel = { whole: {}, storage: "drbd", disks: [4 * GIB], progress: report } as const;
await withLab({ hosts: ["n1", "n2", "witness"], kernel }, async (lab) => {
  const nodes = [lab.host("n1"), lab.host("n2")] as const;
  await sh(lab.host("witness"), "systemctl enable --now muster-witness");
  await Promise.all(nodes.map((node) => aptInstall(node, "muster-file-server nginx")));
  await formCluster(lab, PROFILE, nodes);
  await createRoles(lab, nodes);
  for (const step of [() => changeFirewall(lab), () => breakShare(nodes), () => restartNetworks(lab, nodes)]) {
    await untilChecked(lab, nodes);
    await step();
  }
  await powerOff(lab, nodes);
});
