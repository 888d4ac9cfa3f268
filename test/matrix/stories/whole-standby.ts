import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { THIS_BUILD } from "../../../bench/support/builds.ts";
import { ResticWriter } from "../../../bench/support/restic-writer.ts";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { standardNetworks } from "../../../src/lab/plan.ts";
import { METAPACKAGES } from "../../../src/model/metapackages.ts";
import type { StandbyView } from "../../../src/model/standby/pairing.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import { PASSWORD } from "../../files/smb.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask } from "../../storage/rounds/commands.ts";
import { GuestFiles } from "../../vms/support/guest-files.ts";
import { bootableGuest } from "../../vms/support/guest.ts";
import { Client } from "../client.ts";
import { startWitness, witnessCredentials } from "../deployments/witness.ts";
import { PROFILE } from "../site.ts";
import { BUILD_IMAGE, IMAGE } from "./ledger-image.ts";
import { GIB, report } from "./pool-site.ts";
import { aptInstall, checkWrites, LIMIT_MS, musterOn, sh, until, useBridge } from "./whole-site.ts";

/**
 * The guide to a second site on whole machines with Debian 12. Two nodes with a pool run a replicated database, a
 * share, a container and a Linux guest. Their standby is one node with plain disks, which also has the backups.
 */

const FEATURES = "storage vm postgresql file-server containers backup".split(" ").map((name) => `muster-${name}`);
/** The guest has its address in its own files, so that is the same at both sites. */
const GUEST = "10.77.0.120";
const ROLES = { orders: ["postgresql", 1], files: ["smb", 2], app: ["ledger", 3] } as const;
/** Three whole machines share the processors, and one of them emulates a guest. */
const DETECTION_TIME = "40s";
const PATIENCE = "HangTimeout=5m ReplicaTimeout=1m";
const FIRST = 64;
const SECOND = 80;
const addressOf = (role: keyof typeof ROLES, site: number): string => `10.77.0.${site + ROLES[role][1]}`;

interface Story {
  readonly lab: Lab;
  readonly n1: LabHost;
  readonly n2: LabHost;
  readonly far: LabHost;
  readonly clients: Map<keyof typeof ROLES, Client>;
  readonly guest: GuestFiles;
}

/** A login takes these hosts up to half a minute, so all runs of restic share one. */
const SHARE_LOGIN = String.raw`
printf 'Host *\n  ControlPath /run/backups.ssh\n' > /etc/ssh/ssh_config.d/shared.conf
printf '[Service]\nExecStart=ssh -MN backups@%s\nRestart=always\nRestartSec=10\n' $(cat) \
  > /etc/systemd/system/shared-login.service
systemctl add-wants multi-user.target shared-login.service`;

async function prepareHosts({ n1, n2, far }: Story): Promise<void> {
  await sh(far, "useradd -m backups; mkdir /home/backups/.ssh");
  const prepare = async (node: LabHost): Promise<void> => {
    await aptInstall(node, `${FEATURES.join(" ")} bridge-utils busybox-static`);
    const key = await sh(
      node,
      `ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub
      ssh-keyscan -T 60 ${far.addresses[0]!.ipv4} > /root/.ssh/known_hosts`,
    );
    await sh(far, "cat >> /home/backups/.ssh/authorized_keys", { input: `${key}\n` });
    await sh(node, SHARE_LOGIN, { input: far.addresses[0]!.ipv4 });
  };
  await Promise.all([n1, n2, far].map(prepare));
  await Promise.all([n1, n2, far].map(useBridge));
}

async function formSites({ lab, n1, n2, far }: Story): Promise<void> {
  await startWitness(lab.client, { build: THIS_BUILD });
  await Promise.all([
    formCluster(lab, PROFILE, [n1, n2]),
    sh(far, `muster cluster create second --profile ${PROFILE}`),
  ]);
  const muster = musterOn(n1);
  await muster(`cluster set DetectionTime=${DETECTION_TIME} AutoBalancerMode=0`);
  await muster(`witness set daemon Address=10.77.0.250:3345 ${await witnessCredentials(lab.client)}`);
  await musterOn(far)(`cluster set DetectionTime=${DETECTION_TIME}`);
  for (const node of [n1, far]) await musterOn(node)("network set 'Network 1' Role=both");
  await muster("pool create main --device n1:/dev/ubdb --device n2:/dev/ubdb");
}

async function createRoles({ n1, n2, far }: Story, image: string): Promise<void> {
  const muster = musterOn(n1);
  const rules = "'AccessRules=local all all peer,host all all samenet trust'";
  const database = `--template postgresql --replicas 1 --address ${addressOf("orders", FIRST)}`;
  await muster(`role create orders ${database} ${PATIENCE} ${rules}`);
  await sh(n2, `psql -X -h ${addressOf("orders", FIRST)} -U postgres -c 'create table ledger (id bigint primary key)'`);
  await muster(`role create files --template file-server --size 200M --address ${addressOf("files", FIRST)}`);
  await muster("share user add alice --password-file -", PASSWORD);
  await muster("share add docs --write everyone");
  await sh(n2, "base64 -d | podman load", { input: await sh(n1, BUILD_IMAGE) });
  await muster(`role create app --image ${IMAGE} --address ${addressOf("app", FIRST)} --port 8080 --size 200M`);
  await muster("volume add guests --size 1500M");
  await sh(n1, `cp ${image} /root/guest.qcow2`);
  await muster("vm create web --volume guests --image /root/guest.qcow2 --memory 160M --bridge br0");
  await muster(`backup target add vault sftp:backups@${far.addresses[0]!.ipv4}:/home/backups/office --verify-days 0`);
}

/** Each start of restic derives its key, which would take most of the time of these hosts. */
async function useCheapKey(far: LabHost, target: string, directory: string): Promise<void> {
  const input = await sh(far, `muster backup target password ${target}`);
  const key = await sh(far, `restic --quiet --no-lock --repo ${directory} cat masterkey`, { input });
  using own = mkdtempDisposableSync(join(tmpdir(), "muster-key-"));
  mkdirSync(`${own.path}/keys`);
  new ResticWriter(own.path, JSON.parse(key)).useCheapKey(input);
  const [name] = readdirSync(`${own.path}/keys`);
  const replace = `cd ${directory}/keys; old=$(ls); cat > ${name}; chown --reference=$old ${name}; rm $old`;
  await sh(far, replace, { input: readFileSync(`${own.path}/keys/${name}`, "utf8") });
}

/** Without a pool, the standby needs a disk with the name of each one at the first site. */
async function addDisks({ n1, far }: Story): Promise<void> {
  for (const [at, { name }] of (await ask<DiskView[]>(n1, "/v1/disks"))!.entries()) {
    const device = await sh(far, `modprobe loop; losetup --find --show /dev/ubd${"bcd"[at]}`);
    await musterOn(far)(`disk add ${name} ${device}`);
  }
}

async function untilReady(standby: LabHost, sinceWallMs = 0): Promise<void> {
  let view: StandbyView | null = null;
  const isReady = async (): Promise<boolean> => {
    const { roles = [] } = (view = await ask<StandbyView>(standby, "/v1/standby")) ?? {};
    const isFresh = (one: (typeof roles)[number]): boolean => one.isCurrent || (one.dataAtWallMs ?? -1) >= sinceWallMs;
    return roles.length === 5 && roles.every((one) => isFresh(one) && one.lacks.length === 0);
  };
  await until(() => `the standby is ready: ${JSON.stringify(view)}`, isReady, {
    everyMs: 15_000,
    limitMs: 2 * LIMIT_MS,
  });
  report(await sh(standby, "muster standby show"));
}

async function checkClients({ clients, guest }: Story, site: number): Promise<void> {
  for (const [role, client] of clients) {
    client.redirect({ address: addressOf(role, site) });
    await checkWrites(role, client);
    // One processor runs all roles of a site, and its backups too.
    if (role !== "orders") client.stop();
  }
  await guest.untilBooted();
  await guest.write(2);
  await guest.verify();
}

async function pair(story: Story): Promise<void> {
  const { lab, n1, far, clients } = story;
  for (const [role, [protocol]] of Object.entries(ROLES) as [keyof typeof ROLES, (typeof ROLES)["app"]][])
    clients.set(role, new Client(lab.client, { protocol, address: addressOf(role, FIRST), isPatient: true }));
  await checkClients(story, FIRST);
  const token = await sh(n1, "muster standby token");
  await musterOn(far)(`standby pair ${token} --map 10.77.0.${FIRST}/28=10.77.0.${SECOND}/28`);
  // A run takes these hosts longer than five minutes.
  for (const node of [n1, far]) await musterOn(node)("backup job set standby --at none");
  await useCheapKey(far, "vault", "/home/backups/office");
  await untilReady(far);
  await useCheapKey(far, "standby-states", "/var/lib/muster-standby/*");
}

async function rehearse(story: Story): Promise<void> {
  await musterOn(story.far)("standby test");
  await checkClients(story, FIRST);
}

async function loseFirstSite(story: Story): Promise<void> {
  const { lab, n1, far, clients } = story;
  const backedUpAtMs = Date.now();
  await musterOn(n1)("backup run standby --roles 'files,app,web,guests volume'");
  assert.match(await sh(n1, "muster backup list web"), /incremental \(1\)/);
  await untilReady(far, backedUpAtMs);
  const lostAtMs = Date.now();
  await lab.powerOff("n1", "n2");
  const { code, stderr } = await far.run(["muster", "standby", "promote"], { timeoutMs: 120_000 });
  assert.deepEqual([code, /loses what was written after/.test(stderr)], [1, true], stderr);
  await musterOn(far)("standby promote --force");
  for (const [role, client] of clients)
    client.giveUp({ fromMs: role === "orders" ? lostAtMs - 1_000 : backedUpAtMs, toMs: Date.now() });
  await checkClients(story, SECOND);
}

async function letItReturn(story: Story): Promise<void> {
  const { lab, n1 } = story;
  await Promise.all([lab.powerOn("n1"), lab.powerOn("n2")]);
  await until(
    "the first site has learned",
    async () => (await ask<StandbyView>(n1, "/v1/standby"))?.side === "superseded",
  );
  const served = await lab.client.run(["ping", "-c", "2", "-W", "2", addressOf("files", FIRST)]);
  assert.notEqual(served.code, 0, "the first site serves");
  await until("both nodes are up", async () => (await ask<{ nodesUp: number }>(n1, "/v1/cluster"))?.nodesUp === 2);
  await musterOn(n1)("standby pair");
  await untilReady(n1);
  await checkClients(story, SECOND);
}

async function switchBack(story: Story): Promise<void> {
  for (const [role, client] of story.clients) {
    client.redirect({});
    await checkWrites(role, client);
  }
  // It backs up and restores each role twice.
  report(await sh(story.n1, "muster standby switchover --timeout 20m 2>&1", { limitMs: 2 * LIMIT_MS }));
  await checkClients(story, FIRST);
}

install([...WHOLE_PROGRAMS, "qemu-img", "modprobe", "../lib/python3/dist-packages/impacket"]);
const image = await bootableGuest(GUEST);
const whole = { release: "12", prepared: FEATURES.map((name) => METAPACKAGES[name]!) } as const;
const kernel = {
  whole,
  storage: "drbd",
  disks: [6 * GIB, 2 * GIB, 2 * GIB],
  memoryMb: 4_096,
  progress: report,
} as const;
// Of two processors, n1 then has one to itself.
const hosts = ["far", "n1", "n2"];
await withLab({ hosts, networks: standardNetworks(1), kernel, visible: [dirname(image)] }, async (lab) => {
  report(`The machines of the lab '${lab.name}' have installed Muster.`);
  const [far, n1, n2] = lab.hosts as [LabHost, LabHost, LabHost];
  const story: Story = { lab, n1, n2, far, clients: new Map(), guest: new GuestFiles(lab.client, GUEST) };
  await prepareHosts(story);
  await formSites(story);
  await createRoles(story, image);
  await addDisks(story);
  await pair(story);
  await rehearse(story);
  await loseFirstSite(story);
  await letItReturn(story);
  await switchBack(story);
});
