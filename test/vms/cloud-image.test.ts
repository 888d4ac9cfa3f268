import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import type { VmView } from "../../src/model/vms/requests.ts";
import { vmSockets } from "../../src/model/vms/spec.ts";
import { Backups } from "../backups/support/backups.ts";
import { startTarget } from "../backups/support/targets.ts";
import { shWith } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { cloudImageOptions } from "./support/cloud-image.ts";
import { withOneNode } from "./support/one-node.ts";
import type { OneNode } from "./support/one-node.ts";

/** The guest of "Two servers and a witness", with real systemd, cloud-init, sshd and qemu-guest-agent. */

const sh = shWith({ stopsAtError: true, limitMs: 300_000 });
const until = untilWith({ everyMs: 1_000 });

const BOOT_MS = 540_000;
const ADDRESS = "10.79.0.100";
const DHCP = `start ${ADDRESS}
end ${ADDRESS}
max_leases 1
lease_file /run/leases
option subnet 255.255.255.0
`;
const SSH = "ssh -F none -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/run/known_hosts";

/** Runs a script as root, through the user that cloud-init has created. */
function inGuest({ cluster, shared }: OneNode, script: string): Promise<string> {
  const reuse = "-o ControlMaster=auto -o ControlPath=/run/guest -o ControlPersist=yes";
  return sh(cluster.lab.client, `${SSH} ${reuse} -i ${shared}/first debian@${ADDRESS} sudo sh -e`, { input: script });
}

function view({ cluster }: OneNode): Promise<VmView> {
  return cluster.api("n1").get("/v1/machines/web");
}

async function events({ cluster }: OneNode): Promise<string> {
  return JSON.stringify(await cluster.api("n1").get("/v1/events", { query: { limit: "1000" } }));
}

async function create(site: OneNode, image: readonly string[]): Promise<void> {
  const { cluster, shared, muster } = site;
  await sh(
    cluster.lab.client,
    `cat > /run/dhcp; touch /run/leases; busybox udhcpd /run/dhcp; cd ${shared}
    for key in first second third; do ssh-keygen -q -t ed25519 -N '' -f $key; done
    { echo '# The team'; cat second.pub third.pub; } > team`,
    { input: `${DHCP}interface ${cluster.lab.client.addresses.at(-1)!.device}\n` },
  );
  const keys = `--ssh-key ${shared}/first.pub --ssh-key ${shared}/team`;
  await muster(`vm create web --path ${shared} --size 2G --memory 512M --bridge br0 ${keys} --timeout 5m`, ...image);
  const isBooted = () => inGuest(site, "systemctl is-system-running --wait || systemctl --failed");
  assert.equal(await until("the guest has booted", isBooted, { limitMs: BOOT_MS, ignoresErrors: true }), "running");
}

async function seed(site: OneNode): Promise<void> {
  assert.equal(await inGuest(site, "hostname"), "web");
  assert.ok(Number(await inGuest(site, "df --block-size=1M --output=size / | tail -1")) > 1_900);
  const logIn = (user: string) =>
    sh(site.cluster.lab.client, `${SSH} -i ${site.shared}/third ${user}@${ADDRESS} whoami`);
  assert.equal(await logIn("debian"), "debian");
  // cloud-init puts a command before each key of root, which refuses the login.
  assert.equal(await inGuest(site, "grep -c '^no-port-forwarding.*ssh-ed25519' /root/.ssh/authorized_keys"), "3");
}

async function installAgent(site: OneNode): Promise<void> {
  await inGuest(site, "dpkg --install /var/cache/apt/archives/*.deb");
  // The package does not start it, so the tutorial does.
  const before = await inGuest(site, "systemctl is-active qemu-guest-agent || :; systemctl start qemu-guest-agent");
  assert.equal(before, "inactive");
  await until("the address is shown", async () => (await view(site)).addresses.includes(ADDRESS));
}

async function backUp({ cluster, shared }: OneNode): Promise<void> {
  const backups = new Backups(cluster, await startTarget("directory", cluster.lab, shared), "n1");
  await backups.setUp("--roles web");
  await backups.muster("backup run");
  assert.equal((await backups.until("web", "is done", () => true)).last!.consistency, "application");
}

/** systemd then also kills the timer that the agent has started, so the monitor must thaw through the next one. */
async function killAgentWhileFrozen(site: OneNode): Promise<void> {
  const socket = vmSockets((await view(site)).hardware!.uuid).freeze;
  // sudo does not work in a frozen guest.
  const killer = "until [ -e /run/qga.state.isfrozen ]; do sleep 1; done; sleep 5; kill -KILL $(pidof qemu-ga)";
  const before = await inGuest(site, `pidof qemu-ga; (${killer}) < /dev/null > /dev/null 2>&1 &`);
  const client = connect(`/proc/${site.host.initProcessId}/root${socket}`);
  try {
    assert.equal(String(await once(client, "data")), "ok\n");
    assert.notEqual(await inGuest(site, "date > /root/now; sync; pidof qemu-ga"), before);
  } finally {
    client.destroy();
  }
}

async function saveAndResume(site: OneNode): Promise<void> {
  await inGuest(site, "date --set '1 hour ago'; touch /run/same-boot");
  await site.muster("vm stop web --save");
  await site.muster("vm start web");
  const lagSeconds = async () => Date.now() / 1_000 - Number(await inGuest(site, "cat /run/same-boot; date +%s"));
  await until("the clock is set", async () => (await lagSeconds()) < 60);
}

async function monitorServices(site: OneNode): Promise<void> {
  await inGuest(site, "systemd-run --unit=shop sleep infinity");
  // A restart would take another boot.
  const settings = "MonitoredServices=ssh,shop IsAlivePollInterval=5s EmbeddedFailureAction=1";
  await site.muster(`resource set "web machine" ${settings}`);
  await inGuest(site, "systemctl kill --signal=KILL shop");
  await until("the failure is logged", async () => (await events(site)).includes("in the guest, shop is not active"));
}

async function shutDown(site: OneNode): Promise<void> {
  await site.muster("vm stop web --timeout 5m");
  assert.doesNotMatch(await events(site), /is turned off/);
  const header = await sh(
    site.host,
    `cd ${site.shared}; qemu-img dd -f qcow2 bs=1M count=4 if=web/disk0.qcow2 of=start
    tail --bytes=3M start > partition; debugfs -c -R features partition`,
  );
  assert.match(header, /has_journal/);
  assert.doesNotMatch(header, /needs_recovery/);
}

test("a guest like Debian's cloud image", async (t) => {
  const image = await cloudImageOptions();
  await withOneNode(async (site) => {
    await t.test("boots, and admits the owner of the key", () => create(site, image));
    await t.test("has its name, its size and every key of a file", () => seed(site));
    await t.test("reports its address once the agent is installed", () => installAgent(site));
    await t.test("is frozen for a backup", () => backUp(site));
    await t.test("thaws if its agent dies", () => killAgentWhileFrozen(site));
    await t.test("gets the time after a save", () => saveAndResume(site));
    await t.test("has its services monitored", () => monitorServices(site));
    await t.test("shuts down cleanly", () => shutDown(site));
  });
});
