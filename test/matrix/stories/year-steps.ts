import assert from "node:assert/strict";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { KernelHost } from "../../../src/lab/kernel/host.ts";
import type { LabHost } from "../../../src/lab/lab.ts";
import { PROTOCOL_VERSION, version } from "../../../src/model/version.ts";
import type { ClusterView, NodeInformation } from "../../../src/model/views.ts";
import { PASSWORD } from "../../files/smb.ts";
import { checkSafety } from "../../support/safety.ts";
import { Client } from "../client.ts";
import { witnessCredentials } from "../deployments/witness.ts";
import { gapsOf, seconds } from "../judge.ts";
import { PROFILE } from "../site.ts";
import { BUILD_IMAGE, IMAGE } from "./ledger-image.ts";
import { report } from "./pool-site.ts";
import {
  acceptAptPrompts,
  askAny,
  checkWrites,
  DETECTION_TIME,
  musterOn,
  ownerOf,
  runUpdate,
  sh,
  untilRecovered,
  useBridge,
} from "./whole-site.ts";
import { checkLogin, createAdministrator } from "./year-login.ts";
import { NEW_PROGRAMS, OLD_PROGRAMS, SSH_CONFIGURATION } from "./year-site.ts";
import type { Year } from "./year-site.ts";

/** The steps of the story `year`. Each types the commands of a how-to page. */

export interface Step {
  readonly title: string;
  /** Otherwise the guest must keep running. */
  readonly mayRestartGuest?: true;
  run(year: Year): Promise<void>;
}

const ENDPOINTS = {
  database: { protocol: "postgresql", address: "10.77.0.70" },
  share: { protocol: "smb", address: "10.77.0.61" },
  container: { protocol: "ledger", address: "10.77.0.63" },
} as const;
const PACKAGES =
  "muster-storage muster-postgresql muster-file-server muster-vm muster-backup muster-containers " +
  "bridge-utils busybox-static";

/** Takes a machine from a fresh Debian to one that can join. */
async function prepareHost(year: Year, host: LabHost, release: "previous" | "current"): Promise<void> {
  await acceptAptPrompts(host);
  const installer = `${year.shared}/${release}/install -qq --no-install-recommends`;
  await sh(host, `DEBIAN_FRONTEND=noninteractive ${installer} ${PACKAGES}`);
  await sh(host, `cat > ${SSH_CONFIGURATION}`, { input: year.sshConfiguration });
  if (year.image !== undefined) await sh(host, "base64 -d | podman load", { input: year.image });
  await useBridge(host);
}

/** The machines lose power for good, and new ones with the same addresses take their places. */
async function replaceHosts(year: Year, ...hosts: readonly LabHost[]): Promise<void> {
  await year.lab.powerOff(...hosts.map(({ name }) => name));
  await Promise.all(
    hosts.map(async (host) => {
      (host as KernelHost).eraseDisks();
      await year.lab.powerOn(host.name);
      await prepareHost(year, host, "current");
    }),
  );
}

async function createCluster({ lab, nodes, target }: Year): Promise<void> {
  const muster = musterOn(nodes[0]);
  const witness = `Address=${lab.client.addresses[0]!.ipv4}:3345 ${await witnessCredentials(lab.client)}`;
  await formCluster(lab, PROFILE, nodes);
  await muster(`cluster set DetectionTime=${DETECTION_TIME} AutoBalancerMode=0`);
  await muster(`witness set daemon ${witness}`);
  await muster("pool create main --device n1:/dev/ubdb --device n2:/dev/ubdb");
  await muster(`backup target add ${target}`);
}

function psql(node: LabHost, query: string): Promise<string> {
  return sh(node, `psql -XAtq -h ${ENDPOINTS.database.address} -U postgres -c '${query}'`);
}

async function installPreviousRelease(year: Year): Promise<void> {
  const [n1, n2] = year.nodes;
  const muster = musterOn(n1);
  const { database, share, container } = ENDPOINTS;
  await Promise.all(year.nodes.map((node) => prepareHost(year, node, "previous")));
  year.image = await sh(n1, BUILD_IMAGE);
  await sh(n2, "base64 -d | podman load", { input: year.image });
  await createCluster(year);
  const rules = "'AccessRules=local all all peer,host all all samenet trust'";
  const settings = `Programs=${OLD_PROGRAMS} HangTimeout=60s ${rules}`;
  await muster(`role create orders --template postgresql --replicas 1 --address ${database.address} ${settings}`);
  await psql(n2, "create table ledger (id bigint primary key)");
  await muster(`role create files --template file-server --size 1G --address ${share.address}`);
  await muster("share user add alice --password-file -", PASSWORD);
  await muster("share add docs --write everyone");
  // With a command line, release 0.6.0 creates the container of release 0.5.0.
  const line = "'CommandLine=podman run --init --volume %DATA%/data:/data %IMAGE%'";
  await muster(`role create app --image ${IMAGE} --address ${container.address} --port 8080 --size 1G ${line}`);
  for (const [kind, endpoint] of Object.entries(ENDPOINTS))
    year.clients.set(kind, new Client(year.lab.client, { ...endpoint, isPatient: true }));
  // A time that the story never reaches, so that only its own commands make backups.
  const at = new Date(Date.now() - 3_600_000).toISOString().slice(11, 16);
  await muster(`backup job add nightly --target nas --all --at ${at} --keep-last 10`);
  await muster("backup run");
}

async function upgradeMuster({ nodes, shared }: Year): Promise<void> {
  const muster = musterOn(nodes[0]);
  const versions = async (): Promise<string[]> =>
    (await askAny<{ information: NodeInformation }[]>(nodes, "/v1/nodes"))!.map((node) => node.information.version);
  assert.ok(!(await versions()).includes(version));
  await Promise.all(nodes.map((node) => sh(node, `${shared}/current/install --add-only`)));
  await runUpdate(nodes);
  assert.deepEqual(await versions(), [version, version]);
  await assert.rejects(muster("cluster upgrade"), /muster role convert app/);
  await muster("role convert app");
  await muster("cluster upgrade");
  const { properties } = (await askAny<ClusterView>(nodes, "/v1/cluster"))!;
  assert.equal(properties["ClusterFunctionalLevel"], PROTOCOL_VERSION);
}

async function addGuest(year: Year): Promise<void> {
  const image = `${year.shared}/guest.qcow2`;
  await musterOn(year.nodes[0])(
    `vm create web --image ${image} --size 1G --memory 160M --bridge br0 --preferred-owners n2,n1`,
  );
  year.guestBoot = await year.files.untilBooted();
  year.appSecret = await createAdministrator(year.lab.client, year.nodes[0]);
}

async function renameAndGrow({ lab, nodes }: Year): Promise<void> {
  const muster = musterOn(nodes[0]);
  for (const names of ["orders shop", "files office", "app portal"]) await muster(`role rename ${names}`);
  await muster("vm rename web www");
  for (const [role, directory] of Object.entries({ office: "/srv/files", portal: "/srv/app" })) {
    await muster(`disk grow ${role}-data --size 2G`);
    assert.match(await sh(await ownerOf(lab, role), `df --block-size=1G --output=size ${directory}`), /\b2$/);
  }
  // The backups of the previous release have followed the role.
  assert.match(await sh(nodes[0], "muster backup list office"), /\bnightly\b/);
}

async function backUpForLater(year: Year): Promise<void> {
  const [fromMs, filesBefore] = [Date.now(), year.files.acknowledged];
  await musterOn(year.nodes[0])("backup run");
  year.earlier = { fromMs, toMs: Date.now(), filesBefore };
}

async function replaceDisk({ nodes: [n1] }: Year): Promise<void> {
  await musterOn(n1)("pool add-device main --device n1:/dev/ubdc");
  await musterOn(n1)("pool remove-device main n1:/dev/ubdb");
  assert.equal(await sh(n1, "lvm pvs --noheadings --select 'vg_name != \"\"' --options pv_name"), "/dev/ubdc");
}

async function replaceNode(year: Year): Promise<void> {
  const [n1, n2] = year.nodes;
  await replaceHosts(year, n2);
  const answer = await sh(n1, "muster node replace n2 --timeout 10m 2>&1");
  await sh(n2, /muster node join .*/.exec(answer)![0]);
  await musterOn(n1)("pool add-device main --device n2:/dev/ubdb");
}

/** Afterwards the new node serves everything, which shows that its copies are complete. */
async function rotateKeys({ nodes: [n1] }: Year): Promise<void> {
  await musterOn(n1)("cluster rotate-keys");
  await musterOn(n1)("node drain n1");
  await musterOn(n1)("node resume n1");
}

async function upgradePostgresql({ nodes: [n1] }: Year): Promise<void> {
  await musterOn(n1)(`postgresql upgrade shop --to 17 --programs ${NEW_PROGRAMS}`);
  assert.match(await psql(n1, "show server_version"), /^17\./);
}

/** A client has what was acknowledged before that backup began, and nothing of what came after its end. */
async function checkReturnToEarlier(
  { clients, files, earlier }: Year,
  lostMs: number,
  lastFile: number,
): Promise<void> {
  const { fromMs, toMs, filesBefore } = earlier!;
  for (const [kind, client] of clients) {
    const later = client.writes.filter(({ atMs }) => atMs > toMs && atMs < lostMs).map(({ number }) => number);
    const lost = new Set(await client.lostWrites());
    assert.ok(later.length > 0 && later.every((number) => lost.has(number)), `the ${kind} has newer data`);
    client.giveUp({ fromMs, toMs: lostMs });
  }
  const stored = await files.stored();
  const missing = filesBefore.filter((number) => !stored.includes(number));
  checkSafety("lost write", () => assert.deepEqual(missing, [], "the guest's backup lacks synced files"));
  assert.ok(!stored.includes(lastFile), "the guest has newer data");
  files.acknowledged = files.acknowledged.filter((number) => number > lastFile || filesBefore.includes(number));
}

async function recoverFromDisaster(year: Year): Promise<void> {
  const { nodes, files, earlier } = year;
  await replaceHosts(year, ...nodes);
  const [lostMs, lastFile] = [Date.now(), files.acknowledged.at(-1)!];
  await createCluster(year);
  const before = new Date(earlier!.toMs + 1_000).toISOString().replace(/\.\d+/, "");
  const output = await sh(nodes[0], `muster backup restore --all --before ${before} 2>&1`);
  report(output);
  assert.match(output, /^Operation \d+ .*'www'/m, "the restore of the guest has shown no progress");
  await files.untilBooted();
  await checkReturnToEarlier(year, lostMs, lastFile);
  assert.match(await psql(nodes[0], "show server_version"), /^15\./);
  await musterOn(nodes[0])("backup target adopt nas");
}

function backUp({ nodes: [n1] }: Year): Promise<void> {
  return musterOn(n1)("backup run");
}

export const STEPS: readonly Step[] = [
  { title: "Install the previous release", run: installPreviousRelease },
  { title: "Upgrade Muster", run: upgradeMuster },
  { title: "Add a guest, and an administrator with a second factor", run: addGuest },
  { title: "Rename and grow", run: renameAndGrow },
  { title: "Make the backup that will be restored", run: backUpForLater },
  { title: "Replace a disk", run: replaceDisk },
  { title: "Replace a node", run: replaceNode, mayRestartGuest: true },
  { title: "Rotate the keys, and move everything to the new node", run: rotateKeys },
  { title: "Upgrade PostgreSQL", run: upgradePostgresql },
  { title: "Make a newer backup", run: backUp },
  { title: "Lose both servers, and restore the earlier backup", run: recoverFromDisaster, mayRestartGuest: true },
  { title: "Back up the new cluster", run: backUp },
];

/** Runs a step while the clients write. Then waits for a healthy cluster, and reads all acknowledged writes back. */
export async function runStep(year: Year, { title, mayRestartGuest, run }: Step): Promise<void> {
  const { nodes, clients, files } = year;
  const fromMs = Date.now();
  const work = (): Promise<void> => run(year).then(() => untilRecovered(nodes));
  report(`=== ${title}`);
  await (year.guestBoot === undefined ? work() : files.writeDuring(work));
  for (const [kind, client] of clients) {
    await checkWrites(`The ${kind}`, client);
    const gaps = gapsOf(client.writes, { fromMs: Math.max(fromMs, client.writes[0]!.atMs), toMs: Date.now() });
    report(`Its longest pause was ${seconds(Math.max(0, ...gaps.map((gap) => gap.toMs - gap.fromMs)))}.`);
  }
  if (year.guestBoot === undefined) return;
  const boot = await files.untilBooted();
  await files.write(2);
  await files.verify();
  report(`The guest has all ${files.acknowledged.length} synced files.`);
  assert.ok(mayRestartGuest === true || boot === year.guestBoot, "the guest has been restarted");
  year.guestBoot = boot;
  await checkLogin(year.lab.client, nodes[1], year.appSecret!);
}
