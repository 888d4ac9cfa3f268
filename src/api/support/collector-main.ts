import { collect } from "./collector.ts";
import type { CollectorOrder } from "./sources.ts";

/**
 * Prints the parts of one node as lines of JSON. It is a process of its own, so that neither a disk that hangs nor the
 * work of redacting holds up the service or the command.
 */

/**
 * Kills this process, which leads a process group. An ordinary exit would wait for reads that hang, and leave programs
 * behind.
 */
const end = (): void => void process.kill(-process.pid, "SIGKILL");

process.stdout.on("error", end);
await collect(JSON.parse(process.argv[2]!) as CollectorOrder, (part) => {
  process.stdout.write(`${JSON.stringify(part)}\n`);
});
// The empty line marks the end: a process that waits for a dead disk cannot exit.
process.stdout.write("\n", end);
