import { createInterface } from "node:readline";

/**
 * Answers each line with its clocks. The line `timer MS` or `wait MS` is answered after so long: by a timer of the
 * event loop, or by a wait for a deadline. Both print `begun` first.
 */
const report = (): void =>
  console.log(JSON.stringify({ monotonicMs: Number(process.hrtime.bigint()) / 1e6, wallMs: Date.now() }));

for await (const line of createInterface({ input: process.stdin })) {
  const [how, timeMs] = line.split(" ");
  if (timeMs !== undefined) console.log('"begun"');
  if (how === "timer") await new Promise((resolve) => setTimeout(resolve, Number(timeMs)));
  if (how === "wait") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(timeMs));
  report();
}
