import { NO_STORAGE, STORAGE_PROBE_MS } from "../../model/storage/outage.ts";
import { TIMER_MAX_MS, withinMs } from "../../platform/clock.ts";
import { runTool } from "../../platform/run.ts";
import type { ToolResult } from "../../platform/run.ts";

/** The rest of the time is for the driver's own check. */
const READ_LIMIT_MS = STORAGE_PROBE_MS - 3_000;

/** By device. A read that waits cannot be killed, so no second one is started beside it. */
const reads = new Map<string, Promise<ToolResult>>();

/**
 * Reads the first block past the cache, which Muster's reservations allow on every node.
 *
 * @returns a clause; null = the storage has answered
 */
export async function whyUnreadable(device: string, limitMs = READ_LIMIT_MS): Promise<string | null> {
  const args = [`if=${device}`, "of=/dev/null", "bs=4096", "count=1", "iflag=direct", "status=none"];
  const read = reads.get(device) ?? runTool("dd", args, TIMER_MAX_MS).finally(() => reads.delete(device));
  reads.set(device, read);
  const result = await withinMs(read, limitMs, null);
  if (result?.code === 0) return null;
  const why = result?.errors ?? `${device} has not answered for ${limitMs / 1_000} s`;
  return `${NO_STORAGE.disk}: the disk cannot be read (${why}). Check its paths and the storage. See: dmesg`;
}
