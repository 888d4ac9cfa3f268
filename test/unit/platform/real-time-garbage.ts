import { Worker, isMainThread, parentPort } from "node:worker_threads";
import { becomeRealTime } from "../../../src/platform/real-time.ts";

/**
 * A real-time thread makes garbage. Prints the most processor time, in ms, that the process used between two turns of
 * its main loop; nothing if real-time priority is refused. Other load on the machine does not change that figure.
 */

const ROUNDS = 300;

function computedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

if (isMainThread) {
  const worker = new Worker(new URL(import.meta.url), { execArgv: [] });
  worker.once("message", (isRealTime: boolean) => {
    if (!isRealTime) process.exit();
    let [lastMs, mostMs] = [computedMs(), 0];
    const check = (): void => {
      mostMs = Math.max(mostMs, computedMs() - lastMs);
      lastMs = computedMs();
    };
    setInterval(check, 10).unref();
    worker.once("exit", () => {
      check();
      process.stdout.write(`${mostMs}`);
    });
  });
} else {
  parentPort!.postMessage(becomeRealTime(10).priority !== null);
  const kept: unknown[] = [];
  const timer = setInterval(() => {
    if (kept.push(Array.from({ length: 2_000 }, (_, number) => ({ number }))) === ROUNDS) clearInterval(timer);
  }, 10);
}
