import { clampTimerMs, monotonicMs } from "../../platform/clock.ts";
import { processMark } from "../../platform/marks.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import { Shell } from "./shell.ts";
import type { Order } from "./task-files.ts";
import { claimTask, readJson, taskFiles } from "./task-files.ts";
import { carryOut } from "./tasks.ts";

/**
 * Carries out the update task in the directory that is its argument. The task may replace Muster's own files, so
 * nothing here may be imported later than at the start.
 */

const files = taskFiles(process.argv[2]!);
const order = readJson<Order>(files.order)!;
if (!claimTask(files, processMark(process.pid)!)) process.exit(0);
process.umask(0o022);

const shell = new Shell(files.log, { MUSTER_NODE: order.nodeName });
const seconds = Math.ceil(order.task.limitMs / 1_000);
setTimeout(
  () => shell.stop(`The task was killed at its time limit of ${seconds} s. See ${files.log}.`),
  clampTimerMs(order.deadlineMs - monotonicMs()),
);
process.on("SIGTERM", () => shell.stop(`The task was interrupted by a shutdown or a signal. See ${files.log}.`));

writeWhole(files.result, JSON.stringify(await carryOut(order, shell)));
process.exit(0);
