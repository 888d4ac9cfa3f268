import { isInStep } from "../../model/drbd.ts";
import type { OperationOutcome } from "../../model/operations.ts";
import { sleepMs } from "../../platform/clock.ts";
import { attributeOf } from "../../storage/devices.ts";
import { drbdsetup } from "../../storage/drivers/drbd/device.ts";
import { statusOf } from "../../storage/drivers/drbd/status.ts";
import type { DrbdNames } from "../../storage/drivers/drbd/status.ts";

const POLL_MS = 250;
const SECTORS_PER_KIB = 2;

export interface Verdict {
  readonly status: OperationOutcome;
  readonly result: string;
}

/**
 * Has DRBD compare both copies from their beginning. An aborted verification is stopped.
 *
 * @throws Error if it cannot be started
 */
export async function verifyCopies(names: DrbdNames, signal: AbortSignal): Promise<Verdict> {
  const isVerifying = (): boolean => statusOf(names)?.connection.startsWith("Verify") === true;
  const stop = async (): Promise<void> => {
    // DRBD stops when it has passed the given sector. It also reports an error, because it cannot start a second one.
    if (isVerifying()) await drbdsetup("verify", names.minor, "--stop=0").catch(() => undefined);
  };
  // What an earlier service had begun cannot be judged.
  await stop();
  while (isVerifying() && !signal.aborted) await sleepMs(POLL_MS);
  const before = statusOf(names);
  await drbdsetup("verify", names.minor, "--start=0");
  while (isVerifying() && !signal.aborted) await sleepMs(POLL_MS);
  await stop();
  const after = statusOf(names);
  if (signal.aborted) return { status: "cancelled", result: "" };
  const sizeKib = Number(attributeOf(`drbd${names.minor}`, "size")) / SECTORS_PER_KIB;
  if (before === null || after === null || !isInStep(after) || after.readKib - before.readKib < sizeKib)
    return { status: "failed", result: "It was interrupted, because the copies lost their connection." };
  if (after.outOfSyncKib === 0) return { status: "succeeded", result: "The copies are equal." };
  const result = `The copies differ in ${after.outOfSyncKib} KiB. To rebuild one, see: muster disk replace --help`;
  return { status: "failed", result };
}
