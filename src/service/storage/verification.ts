import { attributeOf } from "../../drivers/storage/devices.ts";
import { drbdsetup } from "../../drivers/storage/disks/drbd/device.ts";
import { statusOf } from "../../drivers/storage/disks/drbd/status.ts";
import type { DrbdNames } from "../../drivers/storage/disks/drbd/status.ts";
import type { OperationOutcome } from "../../model/operations.ts";
import type { DrbdStatus } from "../../model/storage/drbd.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";

const POLL_MS = 100;
/** For one part. A comparison may itself be what breaks the connection. */
const ATTEMPTS_MAX = 3;
const SECTORS_PER_KIB = 2;
/** A part is to take between half of this time and all of it. */
const PART_MS = 5_000;
const PART_KIB = { min: 4 * 1_024, first: 32 * 1_024, max: 1_024 * 1_024 } as const;
const RETRY_MS = 2_000;

export interface Verdict {
  readonly status: OperationOutcome;
  readonly result: string;
}

/** Suspends a verification, and follows it. */
export interface Pace {
  /** Asked before each part, and while it waits. */
  mustWait(): boolean;
  /** @param fraction of the whole disk, from 0 to 1 */
  progress(fraction: number): void;
}

const UNPACED: Pace = { mustWait: () => false, progress: () => undefined };

/**
 * Has DRBD compare both copies from their beginning, in parts of a few seconds. So it can be suspended or aborted
 * without stopping DRBD, which is slow to give up the requests that it has under way.
 */
export async function verifyCopies(names: DrbdNames, signal: AbortSignal, pace = UNPACED): Promise<Verdict> {
  let doneKib = 0;
  let partKib = Number(PART_KIB.first);
  let differingKib = 0;
  let failures = 0;
  for (; !signal.aborted; await sleepMs(failures === 0 ? POLL_MS : RETRY_MS)) {
    const mustWait = pace.mustWait() || !isIdle(statusOf(names));
    // This cannot wait for the rest: DRBD overwrites a difference when the copies next connect.
    if (differingKib > 0 && (mustWait || failures > 0)) return differing(`at least ${differingKib}`);
    if (mustWait) continue;
    const sizeKib = Number(attributeOf(`drbd${names.minor}`, "size")) / SECTORS_PER_KIB;
    const toKib = Math.min(sizeKib, doneKib + partKib);
    const fraction = doneKib / sizeKib;
    const beganAtMs = monotonicMs();
    const onPoll = (foundKib: number): void => {
      differingKib = Math.max(differingKib, foundKib);
      pace.progress(fraction);
    };
    const part = await comparePart(names, [doneKib, toKib], signal, onPoll).catch((error: Error) => error);
    if (signal.aborted) break;
    if (part instanceof Error) {
      if (++failures < ATTEMPTS_MAX || differingKib > 0) continue;
      return { status: "failed", result: `It was interrupted ${failures} times: ${part.message}. See: dmesg` };
    }
    doneKib = toKib;
    differingKib = Math.max(differingKib, part);
    failures = 0;
    if (doneKib === sizeKib)
      return differingKib > 0
        ? differing(String(differingKib))
        : { status: "succeeded", result: "The copies are equal." };
    partKib = nextPartKib(partKib, monotonicMs() - beganAtMs);
  }
  return { status: "cancelled", result: "" };
}

function differing(kib: string): Verdict {
  return {
    status: "failed",
    result: `The copies differ in ${kib} KiB. To rebuild one, see: muster disk replace --help`,
  };
}

function nextPartKib(lastKib: number, tookMs: number): number {
  if (tookMs > PART_MS) return Math.max(PART_KIB.min, lastKib / 2);
  return 2 * tookMs < PART_MS ? Math.min(PART_KIB.max, 2 * lastKib) : lastKib;
}

/** @returns the KiB that are known to differ on the whole disk @throws Error, as a clause, unless all was compared */
async function comparePart(
  names: DrbdNames,
  [fromKib, toKib]: readonly [number, number],
  signal: AbortSignal,
  onPoll: (differingKib: number) => void,
): Promise<number> {
  const before = statusOf(names);
  await drbdsetup("verify", names.minor, `--start=${fromKib * SECTORS_PER_KIB}`, `--stop=${toKib * SECTORS_PER_KIB}`);
  let after = before;
  do {
    // After a cut, DRBD's count also includes new writes.
    onPoll(after?.disk === "UpToDate" && after.peerDisk === "UpToDate" ? after.outOfSyncKib : 0);
    await sleepMs(POLL_MS);
    after = statusOf(names);
  } while (after?.connection.startsWith("Verify") === true && !signal.aborted);
  if (before === null || after === null || !isIdle(after) || after.readKib - before.readKib < toKib - fromKib)
    throw new Error("the copies lost their connection");
  return after.outOfSyncKib;
}

/** Whether a comparison could begin. */
function isIdle(status: DrbdStatus | null): boolean {
  return status?.connection === "Connected" && status.disk === "UpToDate" && status.peerDisk === "UpToDate";
}
