import { readProcess } from "../../platform/process-table.ts";
import { sectorsWritten } from "../../platform/progress.ts";
import { watchForStall } from "../../platform/run.ts";
import type { StallWatch } from "../../platform/run.ts";

/**
 * A watch for a checkpoint, such as that of a clean shutdown. The checkpointer writes the dirty buffers, and then
 * waits for the device. Other programs write to that too, so it counts only during such a wait.
 *
 * @param checkpointer its process id; undefined = there is none, and `stallMs` is all the time
 * @param device "MAJOR:MINOR" of the data directory
 */
export function watchCheckpoint(checkpointer: number | undefined, device: string, stallMs: number): StallWatch {
  if (checkpointer === undefined) return watchForStall({ stallMs });
  let sectors = sectorsWritten(device);
  const figure = (): number =>
    readProcess(checkpointer)?.state === "D" ? (sectors = sectorsWritten(device)) : sectors;
  const watch = watchForStall({ stallMs, counts: "writes", figure });
  watch.add(checkpointer);
  return watch;
}
