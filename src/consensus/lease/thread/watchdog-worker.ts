import { parentPort, workerData } from "node:worker_threads";
import type { WatchdogView } from "../../../model/views.ts";
import { becomeRealTime } from "../../../platform/real-time.ts";
import { monotonicMs } from "./clock.ts";
import type { FromWatchdog, ToWatchdog, WatchdogWorkerData } from "./watchdog-thread.ts";
import { WatchdogKeeper } from "./watchdog.ts";

/** The thread that calls the watchdog. It reads the clock itself, so a call that has waited here feeds nothing late. */

if (parentPort === null) throw new Error("this file is the watchdog's thread");
const port = parentPort;
const { realTimePriority, done } = workerData as WatchdogWorkerData;
function finish(): void {
  Atomics.store(done, 0, 1);
  Atomics.notify(done, 0);
}
// The lease's thread gets no event while it waits for the close.
process.on("exit", finish);
// A busy machine must not be reset, and a driver that polls must not hold up the lease.
if (realTimePriority !== null) becomeRealTime(Math.max(1, realTimePriority - 1));

let orders = 0;
let view: WatchdogView | null = null;
const report = (): void => port.postMessage({ orders, view } satisfies FromWatchdog);
const keeper = new WatchdogKeeper((changed) => {
  view = changed;
  report();
});

port.on("message", (message: ToWatchdog) => {
  try {
    obey(message);
  } catch (error) {
    // Only this thread can stop the device that it has open, so it stays for the close.
    port.postMessage({ error } satisfies FromWatchdog);
  }
  if (message.type === "close") finish();
});

function obey(message: ToWatchdog): void {
  switch (message.type) {
    case "order":
      orders += 1;
      keeper.order(message.order, monotonicMs(), message.permit);
      // A change that crossed this order was dropped.
      return report();
    case "tick":
      return keeper.tick(monotonicMs(), message.permit);
    case "close":
      return keeper.close(message.isEmpty);
  }
}
