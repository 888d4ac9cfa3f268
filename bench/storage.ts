import type { Lab } from "../src/lab/lab.ts";
import { PROFILES } from "../src/model/heartbeat.ts";
import { sleepMs } from "../src/platform/clock.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { sh, until } from "../test/storage/rounds/commands.ts";
import { ADDRESS, PROFILE, checkCommits } from "../test/storage/rounds/database.ts";
import { DISK, HOSTS } from "../test/storage/rounds/rig.ts";
import { scsi } from "../test/storage/rounds/rigs/scsi.ts";
import { Committer } from "../test/storage/rounds/watchers.ts";
import { goal, print, summarize } from "./report.ts";
import type { Contender } from "./storage/contender.ts";
import { Muster } from "./storage/muster.ts";
import { startPacemaker } from "./storage/pacemaker.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, readOptions, printNote } from "./support/options.ts";

/**
 * PostgreSQL on an iSCSI disk, under Muster and then under Pacemaker on the same hosts:
 * `sudo npm run bench -- storage` [--trials 3] [--json]. See docs/benchmarks.md.
 */

const TRIALS = 3;
const WRITE_TRIALS = 5;
const WRITES = 2_000;
/** The service and the server are busy after their start, and a host has one processor. */
const SETTLE_MS = 20_000;
const MOUNT_POINT = `/srv/${DISK}`;

needRoot();
cleanUpAfterExit();
const { trials, json } = readOptions();

await withLab({ hosts: HOSTS, kernel: { ...scsi.kernel, needsGate: true, progress: printNote } }, async (lab) => {
  const { device } = lab.storage!.disks[0]!;
  const muster = await Muster.start(lab);
  const writer = lab.host(await muster.settledOwner());
  await sleepMs(SETTLE_MS);
  const managed = summarize("synchronous writes, Muster", "1/s", await writeRates(lab, writer.name));
  const committer = new Committer(lab.client, ADDRESS);
  const ours = summarize("power-off to next commit, Muster", "ms", await outages(lab, muster, committer));
  const steps = await muster.steps();
  await muster.stop();

  // Muster keeps the reservation while the disk is offline.
  await sh(
    writer,
    `for step in '--register-ignore --param-sark=1' '--clear --param-rk=1'; do
      for attempt in 1 2 3; do ! sg_persist --out $step /dev/sg0 || break; done
    done
    mkdir -p ${MOUNT_POINT}; mount ${device} ${MOUNT_POINT}`,
  );
  const bare = summarize("synchronous writes, no cluster", "1/s", await writeRates(lab, writer.name));
  await sh(writer, `umount ${MOUNT_POINT}`);

  const results = [ours, ...steps, managed, bare];
  let ratio: number | null = null;
  try {
    const pacemaker = await startPacemaker(lab, PROFILES[PROFILE]);
    const theirs = summarize("power-off to next commit, Pacemaker", "ms", await outages(lab, pacemaker, committer));
    results.unshift(theirs);
    ratio = ours.median / theirs.median;
  } catch (error) {
    printNote(`Pacemaker could not be measured: ${(error as Error).message}`);
    process.exitCode = 1;
  }
  const goals = [
    goal("power-off to next commit, Muster / Pacemaker", ratio, "<= 0.8"),
    goal("synchronous writes, Muster / no cluster", managed.median / bare.median, ">= 0.95"),
  ];
  print("storage", results, goals, json);
});

/** Powers the owner off in each trial. @returns the milliseconds until the next acknowledged commit */
async function outages(lab: Lab, contender: Contender, committer: Committer): Promise<number[]> {
  const lengths: number[] = [];
  for (let trial = 1; trial <= (trials ?? TRIALS); trial++) {
    const owner = await contender.settledOwner();
    const settledMs = Date.now();
    await until("the client commits", () => committer.firstAfter(settledMs) !== undefined);
    const faultMs = Date.now();
    await lab.powerOff(owner);
    // An answer that was on its way is not one of the next owner.
    const offMs = Date.now() + 500;
    await until("the client commits again", () => committer.firstAfter(offMs) !== undefined);
    lengths.push(committer.firstAfter(offMs)! - faultMs);
    printNote(`${contender.name}, trial ${trial}: ${owner} powered off, next commit after ${lengths.at(-1)} ms`);
    await checkCommits(lab, committer);
    await lab.powerOn(owner);
    await contender.startNode(owner);
  }
  return lengths;
}

/** Writes pages as a database writes its log. @returns writes per second in each trial */
async function writeRates(lab: Lab, host: string): Promise<number[]> {
  const file = `${MOUNT_POINT}/writes`;
  const write = `dd if=/dev/zero of=${file} bs=8k count=${WRITES} oflag=direct,dsync conv=notrunc 2>&1`;
  // The first pass allocates the file.
  const output = await sh(lab.host(host), `for pass in $(seq 0 ${WRITE_TRIALS}); do ${write}; done; rm ${file}`);
  return Array.from(output.matchAll(/copied, ([\d.]+) s/g), ([, seconds]) => WRITES / Number(seconds)).slice(1);
}
