import { parentPort, workerData } from "node:worker_threads";
import { MusterError } from "../../model/errors.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { becomeRealTime } from "../../platform/real-time.ts";
import { Balancer } from "./balancer.ts";
import type { BalancerOptions, FromBalancer, ToBalancer } from "./messages.ts";

/**
 * The thread of a balancer. An error that it cannot handle stops it: the kernel's lease runs out, and its host logs
 * why.
 */

const port = parentPort!;
const options = workerData as BalancerOptions;
const send = (message: FromBalancer): void => port.postMessage(message);

try {
  if (options.realTimePriority !== null)
    for (const problem of becomeRealTime(options.realTimePriority).problems)
      send({ kind: "log", line: `${problem}. On a busy machine, the lease may expire for a moment` });
  const balancer = await Balancer.start(options, send, monotonicMs);
  port.on("message", (message: ToBalancer) => balancer.handle(message));
} catch (error) {
  // The other side makes an error of it again.
  send({ kind: "failed", error: MusterError.from(error).toBody() });
  port.close();
}
