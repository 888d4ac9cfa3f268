import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { Lab } from "../../../src/lab/lab.ts";
import { SYSTEM_PATH } from "../../../src/lab/requirements.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask, until } from "../../storage/rounds/commands.ts";
import { ADDRESS, checkCommits, setUp, settledOwner } from "../../storage/rounds/database.ts";
import { HOSTS } from "../../storage/rounds/rig.ts";
import type { Rig, RigDisk } from "../../storage/rounds/rig.ts";
import { RIGS } from "../../storage/rounds/rigs/index.ts";
import { Committer } from "../../storage/rounds/watchers.ts";
import { checkSafety } from "../../support/safety.ts";

/**
 * A client commits to PostgreSQL on a cluster disk while the owner suffers one fault in each
 * round. The hosts have their own kernels. What differs between the drivers is in test/storage/rounds/rigs.
 */

/** The first attempts after a takeover only collect unit attentions. */
const STRAY_ATTEMPTS = 5;

interface Fault {
  /** @param others those that can own the disk come first */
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
  freeze: {
    begin: ({ lab }, owner) => lab.pause(owner),
    end: async (lab, owner) => lab.host(owner).isPaused && lab.resume(owner),
  },
  move: {
    begin: (cluster, _owner, [to]) => cluster.muster(to!, "role", "move", "db", "--to", to!, "--no-wait"),
    end: () => Promise.resolve(),
  },
};

interface Outcome {
  readonly winner: string;
  /** From the fault. */
  readonly mountMs: number;
  readonly commitMs: number;
}

interface Scene {
  readonly cluster: LabCluster;
  readonly rig: Rig;
  readonly disk: RigDisk;
  readonly committer: Committer;
}

async function round({ cluster, rig, disk, committer }: Scene, fault: Fault, owner: string): Promise<Outcome> {
  const { lab } = cluster;
  const host = lab.host(owner);
  const others = [...new Set([...rig.owners, ...HOSTS])].filter((name) => name !== owner);
  await disk.untilProtected?.();
  let writer = disk.startWriter(owner);
  const [old, mount, beginMs] = [await writer.onDisk(), await disk.lastMount(owner), Date.now()];
  await until("the stray writer of the owner reaches the disk", async () => (await writer.onDisk()) !== old);
  await until("the client commits", () => committer.firstAfter(beginMs) !== undefined);

  const [faultMs, boot] = [Date.now(), host.initProcessId];
  const observe = async (): Promise<readonly [number, string]> => {
    await until("the disk is mounted again", async () => (await disk.lastMount(owner)) !== mount);
    return [Date.now(), await writer.onDisk()];
  };
  const [[mountedMs, atMount]] = await Promise.all([observe(), fault.begin(cluster, owner, others)]);
  const checkFence = async (): Promise<void> => {
    const now = await writer.onDisk();
    checkSafety("two owners", () => assert.equal(now, atMount, `${owner} wrote after the next mount`));
  };
  await until("the client commits again", () => committer.firstAfter(mountedMs) !== undefined).finally(checkFence);

  await disk.untilIdle?.();
  await fault.end(lab, owner);
  const wasOff = host.initProcessId !== boot;
  if (rig.refusesLoser) {
    if (wasOff) writer = disk.startWriter(owner);
    const { attempts } = writer;
    await until("the loser has tried to write", () => writer.attempts >= attempts + STRAY_ATTEMPTS).finally(checkFence);
  }
  // The hosts have no systemd that would start the service.
  if (wasOff || (await ask(host, "/v1/cluster")) === null) {
    const started = await cluster.try(owner, "node", "start", "--json");
    if (started.code === 0 && !wasOff) print(`  the service of ${owner} had exited, and was started again`);
  }
  const winner = await settledOwner(lab.host(others[0]!)).finally(checkFence);
  writer.stop();
  await checkCommits(lab, committer);
  assert.notEqual(winner, owner);
  return { winner, mountMs: mountedMs - faultMs, commitMs: committer.firstAfter(mountedMs)! - faultMs };
}

function checkFileSystem(file: string): void {
  const run = (program: string, ...args: string[]): { status: number | null; stdout: string } =>
    spawnSync(program, [...args, file], { encoding: "utf8", env: { PATH: SYSTEM_PATH } });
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

async function run(lab: Lab, driver: string, faults: readonly string[]): Promise<void> {
  const cluster = new LabCluster(lab);
  const rig = RIGS[driver]!;
  const { owner: first, disk } = await setUp(cluster, driver, rig);
  print(`The role is online on ${first} after ${seconds(performance.now())}.`);
  let owner = first;
  const committer = new Committer(lab.client, ADDRESS);
  for (const [position, name] of faults.entries()) {
    const beginMs = Date.now();
    const { winner, mountMs, commitMs } = await round({ cluster, rig, disk, committer }, FAULTS[name]!, owner);
    print(
      `round ${position + 1}: ${name} ${owner} -> ${winner}: mounted after ${seconds(mountMs)}, ` +
        `next commit after ${seconds(commitMs)}, all nodes up after ${seconds(Date.now() - beginMs)}`,
    );
    owner = winner;
  }
  await checkCommits(lab, committer);
  await cluster.muster(owner, "role", "stop", "db");
  for (const image of await disk.images()) checkFileSystem(image);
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
if (
  !Object.hasOwn(RIGS, values.driver) ||
  !/^[1-9]\d{0,3}$/.test(values.rounds) ||
  !kinds.every((kind) => kind in FAULTS)
) {
  const drivers = Object.keys(RIGS).join("|");
  print(`Usage: fence.ts --driver ${drivers} [--rounds 12] [--faults ${Object.keys(FAULTS).join(",")}]`);
  process.exit(2);
}
const logsTo = join(tmpdir(), `muster-rounds-${process.pid}`);
const faults = Array.from({ length: Number(values.rounds) }, (_, position) => kinds[position % kinds.length]!);
await withLab(
  {
    hosts: HOSTS,
    kernel: { ...RIGS[values.driver]!.kernel, needsGate: true, progress: print },
    logs: ["/var/lib/muster/nodes/*/*.log"],
    logsTo,
  },
  (lab) => run(lab, values.driver, faults),
).catch((error: unknown) => {
  print(`The logs of the nodes are in ${logsTo}.`);
  throw error;
});
