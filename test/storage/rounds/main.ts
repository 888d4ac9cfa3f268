import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { SYSTEM_PATH } from "../../../src/lab/requirements.ts";
import type { DiskView } from "../../../src/model/disks.ts";
import type { ClusterView, GroupView } from "../../../src/model/views.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { checkSafety } from "../../support/safety.ts";
import { Committer, FILE_SYSTEM_BYTES, SECTOR_BYTES, StrayWriter, lastMount } from "./watchers.ts";

/**
 * `npm run rounds:storage`: a client commits to PostgreSQL on a cluster disk while the owner suffers one fault in each
 * round. The hosts have their own kernels, and the disk is an iSCSI LUN with two paths.
 */

const HOSTS = ["n1", "n2", "n3"];
const ADDRESS = "10.77.0.70";
const DATA = "/srv/data/postgresql";
const WAIT_LIMIT_MS = 300_000;
const LOOK_MS = 20;
/** Each question starts a command on a slow host. */
const ASK_MS = 2_000;
/** The first attempts after a takeover only collect unit attentions. */
const STRAY_ATTEMPTS = 5;

interface Fault {
  begin(cluster: LabCluster, owner: string, others: readonly string[]): Promise<unknown>;
  end(lab: Lab, owner: string): Promise<unknown>;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "power-off": { begin: ({ lab }, owner) => lab.powerOff(owner), end: (lab, owner) => lab.powerOn(owner) },
  // The owner still reaches the storage and the client, so only the fence protects the disk.
  cut: {
    begin: ({ lab }, owner, others) => Promise.all(others.map((from) => lab.cut(owner, { from }))),
    end: (lab) => lab.heal(),
  },
  freeze: { begin: ({ lab }, owner) => lab.pause(owner), end: (lab, owner) => lab.resume(owner) },
  move: {
    begin: (cluster, _owner, [to]) => cluster.muster(to!, "role", "move", "db", "--to", to!),
    end: () => Promise.resolve(),
  },
};

async function until(what: string, holds: () => boolean | Promise<boolean>, pauseMs = LOOK_MS): Promise<void> {
  const deadlineMs = Date.now() + WAIT_LIMIT_MS;
  while (!(await holds())) {
    assert.ok(Date.now() < deadlineMs, `not within ${WAIT_LIMIT_MS / 1_000} s: ${what}`);
    await sleepMs(pauseMs);
  }
}

async function sh(host: LabHost, script: string): Promise<string> {
  const { code, stdout, stderr } = await host.run(["sh", "-ec", script], { timeoutMs: WAIT_LIMIT_MS });
  assert.equal(code, 0, `${host.name}$ ${script}\n${stderr}`);
  return stdout;
}

/** Waits until all nodes are up and the role is online. @returns its owner */
async function settledOwner(cluster: LabCluster, through: string): Promise<string> {
  const ask = <View>(...words: string[]): Promise<View | null> =>
    cluster.json<View>(through, ...words).catch(() => null);
  const areUp = async (): Promise<boolean> => (await ask<ClusterView>("cluster", "show"))?.nodesUp === HOSTS.length;
  await until("all nodes are up", areUp, ASK_MS);
  let role: GroupView | null | undefined;
  const isOnline = async (): Promise<boolean> =>
    (role = (await ask<GroupView[]>("role", "list"))?.find(({ name }) => name === "db"))?.state === "Online";
  await until("the role is online", isOnline, ASK_MS);
  return role!.ownerNode!;
}

/** @returns the first owner */
async function setUp(cluster: LabCluster, driver: string): Promise<string> {
  const { lab } = cluster;
  await formCluster(lab, "slow");
  // The same node is lost again and again on purpose.
  await cluster.muster("n1", "cluster", "set", "QuarantineThreshold=0");
  await cluster.muster("n1", "disk", "add", "data", lab.storage!.disks[0]!.device);
  assert.equal((await cluster.json<DiskView[]>("n1", "disk", "list"))[0]!.driver, driver);
  const words = ["db", "--template", "postgresql", "--disk", "data", "--address", ADDRESS, "--no-wait"];
  await cluster.muster("n1", "role", "create", ...words);
  const owner = await settledOwner(cluster, "n1");
  await sh(
    lab.host(owner),
    `sed -i '1i host all all ${lab.client.addresses[0]!.ipv4}/32 trust' ${DATA}/pg_hba.conf; sync -f ${DATA}
     runuser -u postgres -- psql -h ${DATA} -c 'create table ledger (id int primary key)' -c 'select pg_reload_conf()'`,
  );
  return owner;
}

async function checkCommits(lab: Lab, { commits }: Committer): Promise<void> {
  const acknowledged = commits.map(({ id }) => id);
  const rows = await sh(lab.client, `psql -XAt -h ${ADDRESS} -U postgres -c 'select id from ledger'`);
  const stored = new Set(rows.trim().split("\n").map(Number));
  const lost = acknowledged.filter((id) => !stored.has(id));
  checkSafety("lost write", () => assert.deepEqual(lost, [], `acknowledged rows are missing: ${lost.join(" ")}`));
}

interface Outcome {
  readonly winner: string;
  /** From the fault. */
  readonly mountMs: number;
  readonly commitMs: number;
}

async function round(cluster: LabCluster, committer: Committer, fault: Fault, owner: string): Promise<Outcome> {
  const { lab } = cluster;
  const { file } = lab.storage!.disks[0]!;
  const others = HOSTS.filter((name) => name !== owner);
  const startWriter = (): StrayWriter => new StrayWriter(lab.host(owner), HOSTS.indexOf(owner), file);
  const commitAfter = (ms: number): number | undefined => committer.commits.find(({ atMs }) => atMs > ms)?.atMs;
  let writer = startWriter();
  const [old, mount, beginMs] = [writer.onDisk, lastMount(file), Date.now()];
  await until("the stray writer of the owner reaches the disk", () => writer.onDisk !== old);
  await until("the client commits", () => commitAfter(beginMs) !== undefined);

  const faultMs = Date.now();
  const observe = async (): Promise<readonly [number, string]> => {
    await until("the disk is mounted again", () => lastMount(file) !== mount);
    return [Date.now(), writer.onDisk];
  };
  const [[mountedMs, atMount]] = await Promise.all([observe(), fault.begin(cluster, owner, others)]);
  const checkFence = (): void =>
    checkSafety("two owners", () => assert.equal(writer.onDisk, atMount, `${owner} wrote after the next mount`));
  await until("the client commits again", () => commitAfter(mountedMs) !== undefined).finally(checkFence);

  const wasOff = !lab.host(owner).isOn;
  await fault.end(lab, owner);
  if (wasOff) writer = startWriter();
  const { attempts } = writer;
  await until("the loser has tried to write", () => writer.attempts >= attempts + STRAY_ATTEMPTS).finally(checkFence);
  // The hosts have no systemd that would start the service.
  const started = await cluster.try(owner, "node", "start", "--json");
  if (started.code === 0 && !wasOff) print(`  the service of ${owner} had exited, and was started again`);
  const winner = await settledOwner(cluster, others[0]!).finally(checkFence);
  writer.stop();
  await checkCommits(lab, committer);
  assert.notEqual(winner, owner);
  return { winner, mountMs: mountedMs - faultMs, commitMs: commitAfter(mountedMs)! - faultMs };
}

function checkFileSystem(file: string): void {
  const run = (program: string, ...words: string[]): { status: number | null; stdout: string } =>
    spawnSync(program, [...words, file], { encoding: "utf8", env: { PATH: SYSTEM_PATH } });
  const { status, stdout } = run("e2fsck", "-fn");
  assert.notEqual(status, null, "e2fsck cannot be run");
  checkSafety("lost write", () => assert.equal(status, 0, `the file system is damaged: ${stdout}`));
  const header = run("dumpe2fs", "-h").stdout;
  checkSafety("lost write", () => assert.match(header, /^Filesystem state: +clean$/m));
  assert.doesNotMatch(header, /needs_recovery/);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

async function play(lab: Lab, driver: string, faults: readonly string[]): Promise<void> {
  const cluster = new LabCluster(lab);
  let owner = await setUp(cluster, driver);
  const committer = new Committer(lab.client, ADDRESS);
  for (const [position, name] of faults.entries()) {
    const { winner, mountMs, commitMs } = await round(cluster, committer, FAULTS[name]!, owner);
    print(
      `round ${position + 1}: ${name} ${owner} -> ${winner}: mounted after ${seconds(mountMs)}, ` +
        `next commit after ${seconds(commitMs)}`,
    );
    owner = winner;
  }
  await checkCommits(lab, committer);
  await cluster.muster(owner, "role", "stop", "db");
  checkFileSystem(lab.storage!.disks[0]!.file);
  print(`${faults.length} rounds, ${committer.commits.length} commits: none lost, no late write, clean file system.`);
}

const { values } = parseArgs({
  options: {
    driver: { type: "string", default: "scsi" },
    rounds: { type: "string", default: "12" },
    faults: { type: "string", default: Object.keys(FAULTS).join(",") },
  },
});
const kinds = values.faults.split(",");
if (values.driver !== "scsi" || !/^[1-9]\d{0,3}$/.test(values.rounds) || !kinds.every((kind) => kind in FAULTS)) {
  print(`Usage: npm run rounds:storage -- --driver scsi [--rounds 12] [--faults ${Object.keys(FAULTS).join(",")}]`);
  process.exit(2);
}
const disks = [FILE_SYSTEM_BYTES + HOSTS.length * SECTOR_BYTES];
const logsTo = join(tmpdir(), `muster-rounds-${process.pid}`);
const faults = Array.from({ length: Number(values.rounds) }, (_, position) => kinds[position % kinds.length]!);
await withLab(
  {
    hosts: HOSTS,
    kernel: { storage: "iscsi", disks, needsGate: true, progress: print },
    logs: ["/var/lib/muster/nodes/*/*.log"],
    logsTo,
  },
  (lab) => play(lab, values.driver, faults),
).catch((error: unknown) => {
  print(`The logs of the nodes are in ${logsTo}.`);
  throw error;
});
