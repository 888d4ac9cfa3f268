import type { DrbdStatus } from "../../model/drbd.ts";
import type { OperationOutcome } from "../../model/operations.ts";
import { sleepMs } from "../../platform/clock.ts";
import { attributeOf } from "../../storage/devices.ts";
import { drbdsetup } from "../../storage/drivers/drbd/device.ts";
import { statusOf } from "../../storage/drivers/drbd/status.ts";
import type { DrbdNames } from "../../storage/drivers/drbd/status.ts";

const POLL_MS = 250;
/** A comparison may itself be what breaks the connection. */
const ATTEMPTS_MAX = 3;
const SECTORS_PER_KIB = 2;

export interface Verdict {
  readonly status: OperationOutcome;
  readonly result: string;
}

/** Suspends a verification, and follows it. */
export interface Pace {
  /** Asked several times a second. */
  mustWait(): boolean;
  /** @param fraction of the whole disk, from 0 to 1 */
  progress(fraction: number): void;
}

/** What DRBD has compared without a pause. */
interface Stretch {
  readonly outcome: "finished" | "suspended" | "disconnected";
  readonly readKib: number;
  readonly differingKib: number;
  /** Of the whole disk. */
  readonly fraction: number;
}

const NOT_BEGUN: { readonly fraction: number | null; readonly readKib: number } = { fraction: null, readKib: 0 };
const UNPACED: Pace = { mustWait: () => false, progress: () => undefined };

/**
 * Has DRBD compare both copies from their beginning. A suspended verification continues where it was, one that has
 * lost the connection begins again, and an aborted one is stopped.
 *
 * @throws Error if it cannot be started
 */
export async function verifyCopies(names: DrbdNames, signal: AbortSignal, pace = UNPACED): Promise<Verdict> {
  // What an earlier service had begun cannot be judged.
  await stop(names, signal);
  let done = NOT_BEGUN;
  for (let attempts = 0; attempts < ATTEMPTS_MAX;) {
    while (!signal.aborted && (pace.mustWait() || !isIdle(statusOf(names)))) await sleepMs(POLL_MS);
    const stretch = signal.aborted ? null : await compare(names, signal, pace, done.fraction);
    if (stretch === null || signal.aborted) return { status: "cancelled", result: "" };
    const { outcome, differingKib, fraction } = stretch;
    // This cannot wait for the rest: DRBD overwrites a difference when the copies next connect.
    if (differingKib > 0) {
      const size = `${outcome === "finished" ? "" : "at least "}${differingKib} KiB`;
      return {
        status: "failed",
        result: `The copies differ in ${size}. To rebuild one, see: muster disk replace --help`,
      };
    }
    const readKib = done.readKib + stretch.readKib;
    const sizeKib = Number(attributeOf(`drbd${names.minor}`, "size")) / SECTORS_PER_KIB;
    if (outcome === "finished" && readKib >= sizeKib) return { status: "succeeded", result: "The copies are equal." };
    done = outcome === "suspended" ? { fraction, readKib } : NOT_BEGUN;
    if (done === NOT_BEGUN) attempts++;
  }
  const result = `It was interrupted ${ATTEMPTS_MAX} times, because the copies lost their connection. See: dmesg`;
  return { status: "failed", result };
}

/** @param from the fraction at which it was suspended; null = it begins */
async function compare(names: DrbdNames, signal: AbortSignal, pace: Pace, from: number | null): Promise<Stretch> {
  const [readBeforeKib, begun] = [statusOf(names)?.readKib ?? 0, from ?? 0];
  // Without --start, DRBD continues at the sector that it had reached. Its progress then refers to the rest.
  await drbdsetup("verify", names.minor, ...(from === null ? ["--start=0"] : []));
  let [fraction, differingKib, status] = [begun, 0, statusOf(names)];
  for (; isVerifying(status) && !signal.aborted && !pace.mustWait(); status = statusOf(names)) {
    [fraction, differingKib] = [begun + (1 - begun) * (status!.fraction ?? 0), status!.outOfSyncKib];
    pace.progress(fraction);
    await sleepMs(POLL_MS);
  }
  await stop(names, signal);
  const after = statusOf(names);
  if (after === null || !isIdle(after)) return { outcome: "disconnected", readKib: 0, differingKib, fraction };
  const outcome = isVerifying(status) ? "suspended" : "finished";
  return { outcome, readKib: after.readKib - readBeforeKib, differingKib: after.outOfSyncKib, fraction };
}

async function stop(names: DrbdNames, signal: AbortSignal): Promise<void> {
  // DRBD stops when it has passed the given sector. It also reports an error, because it cannot start a second one.
  if (isVerifying(statusOf(names))) await drbdsetup("verify", names.minor, "--stop=0").catch(() => undefined);
  while (isVerifying(statusOf(names)) && !signal.aborted) await sleepMs(POLL_MS);
}

function isVerifying(status: DrbdStatus | null): boolean {
  return status?.connection.startsWith("Verify") === true;
}

/** Whether a comparison could begin. */
function isIdle(status: DrbdStatus | null): boolean {
  return status?.connection === "Connected" && status.disk === "UpToDate" && status.peerDisk === "UpToDate";
}
