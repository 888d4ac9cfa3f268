import { monotonicMs, sleepMs } from "../../platform/clock.ts";

/** QEMU and its tools lock an image file while they may write to it, and fail at once if another one has. */

export const LOCK_REFUSED = /Failed to get .* lock/;

/** For the snapshot of a large image on busy storage. */
const LIMIT_MS = 15_000;
const PAUSE_MS = 200;

/**
 * Repeats `open` for a while if the image is locked. A backup takes and deletes a snapshot of a guest that is off, and
 * that must fail neither its start nor a command.
 */
export async function afterImageLock<Result>(open: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
  for (const endMs = monotonicMs() + LIMIT_MS; ; await sleepMs(PAUSE_MS))
    try {
      return await open();
    } catch (error) {
      if (!LOCK_REFUSED.test((error as Error).message) || monotonicMs() > endMs || signal?.aborted) throw error;
    }
}
