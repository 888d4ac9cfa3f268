import { parentPort, workerData } from "node:worker_threads";
import type { WatchdogView } from "../../../model/views.ts";
import { becomeRealTime } from "../../../platform/real-time.ts";
import { monotonicMs } from "./clock.ts";
import type { FromWatchdog, ToWatchdog } from "./watchdog-thread.ts";
import { WatchdogKeeper } from "./watchdog.ts";

/** The thread that calls the watchdog. It reads the clock itself, so a call that has waited here feeds nothing late. */

if (parentPort === null) throw new Error("this file is the watchdog's thread");
const port = parentPort;
// A busy machine must not be reset, and a driver that polls must not hold up the lease.
if (workerData !== null) becomeRealTime(Math.max(1, (workerData as number) - 1));

let orders = 0;
let view: WatchdogView | null = null;
const report = (): void => port.postMessage({ orders, view } satisfies FromWatchdog);
const keeper = new WatchdogKeeper((changed) => {
  view = changed;
  report();
});

port.on("message", (message: ToWatchdog) => {
  switch (message.type) {
    case "order":
      orders += 1;
      keeper.order(message.order, monotonicMs(), message.permit);
      // A change that crossed this order was dropped.
      return report();
    case "tick":
      return keeper.tick(monotonicMs(), message.permit);
    case "close":
      keeper.close(message.isEmpty);
      Atomics.store(message.done, 0, 1);
      Atomics.notify(message.done, 0);
      return;
  }
});
