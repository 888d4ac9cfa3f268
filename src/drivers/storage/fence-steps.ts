import { constants } from "node:fs";
import type { DiskSpec } from "../../model/storage/disks.ts";
import type { Claimant, Work } from "./contract.ts";
import { BLOCK_BYTES, NoAnswerError, readDirect, withDevice } from "./direct-io.ts";
import { drivers } from "./disks/index.ts";
import { isInUse } from "./mounts.ts";

/**
 * What one node does in a fence test. A write puts back the bytes that the first block has, so the test changes no
 * data, also if it is interrupted or the fence does not hold.
 */

export interface FenceStep {
  readonly action: "take" | "write" | "release";
  readonly disk: DiskSpec;
  readonly claimant: Claimant;
  /** For a write: the first block in base64, as the node read it before. A fenced node may be unable to read it. */
  readonly block?: string;
}

export type FenceStepResult =
  | { readonly kind: "done"; readonly block?: string }
  /** The write was sent, and failed. */
  | { readonly kind: "refused"; readonly reason: string }
  | { readonly kind: "failed"; readonly reason: string };

/** Never throws: the result goes to another node. */
export async function runFenceStep(step: FenceStep, work: Work): Promise<FenceStepResult> {
  const { action, disk, claimant } = step;
  const driver = drivers[disk.driver];
  try {
    const device = await driver.deviceOf(disk);
    if (device !== null && (await isInUse(device))) throw new Error(`${device} is in use. See: lsblk ${device}`);
    if (action === "take") await driver.acquire(disk, claimant, work);
    else if (action === "release") await driver.release(disk, claimant);
    else if (device === null) throw new Error("the disk has no device");
    else return await rewrite(device, step.block);
    return { kind: "done" };
  } catch (error) {
    return { kind: "failed", reason: (error as Error).message };
  }
}

function rewrite(path: string, known: string | undefined): Promise<FenceStepResult> {
  // Nothing can mount the disk on this node between the read and the write.
  return withDevice(path, constants.O_EXCL, async (device): Promise<FenceStepResult> => {
    const block = await readDirect(path, 0, BLOCK_BYTES).catch((error: unknown) => {
      if (known === undefined || error instanceof NoAnswerError) throw error;
      return Buffer.from(known, "base64");
    });
    return device.write(0, block).then(
      () => ({ kind: "done", block: block.toString("base64") }),
      (error: Error) => ({ kind: error instanceof NoAnswerError ? "failed" : "refused", reason: error.message }),
    );
  });
}
