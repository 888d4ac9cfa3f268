import type { RbdImage } from "../../model/rbd.ts";
import type { ToolResult } from "../../platform/run.ts";
import { attempt, failure } from "./programs.ts";

/**
 * Removes RBD images. After an interrupted removal, an image is still listed but cannot be opened, and only another
 * `rbd remove` gets rid of it (findings/rbd-half-removed-image.sh).
 */

/** Whether `rbd` has failed because an image is partly or completely removed. */
export function reportsRemovedImage({ errors }: ToolResult): boolean {
  return /rbd: (error opening image \S+|delete error|listing images failed): \(2\)/.test(errors);
}

/** Whether the image is partly or completely removed. @throws Error with the next step */
export async function isRemoved(image: RbdImage): Promise<boolean> {
  const result = await attempt(image, "rbd", ["info", image.path]);
  if (result.code !== 0 && !reportsRemovedImage(result)) throw failure(image, "rbd", result);
  return result.code !== 0;
}

/** Removes the image with its snapshots. It may be repeated. @throws Error with the next step */
export async function removeImage(image: RbdImage, limitMs: number): Promise<void> {
  for (const verb of [["snap", "purge"], ["remove"]]) {
    const result = await attempt(image, "rbd", [...verb, "--no-progress", image.path], limitMs);
    if (result.code !== 0 && !reportsRemovedImage(result)) throw failure(image, "rbd", result);
  }
}
