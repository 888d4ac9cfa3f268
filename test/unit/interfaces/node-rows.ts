import type { NodeInformation } from "../../../src/model/views.ts";
import type { Rows } from "./rows.ts";
import type { Site } from "./site.ts";

const device = "/dev/watchdog";

/** n2 has a watchdog with a timeout of 5 s, which takes almost twice as long. */
const withWatchdog =
  (drains = ["n2"], ranMs = 9_600) =>
  async ({ client, facade, calls }: Site): Promise<void> => {
    await client.command({ verb: "node.set", node: "n2", properties: { Watchdog: device } });
    for (const node of drains) await client.command({ verb: "node.pause", node, drain: true });
    const measured = { device, atWallMs: 1, timeoutMs: 5_000, hasReset: true, ranMs };
    facade.jobs["node.testWatchdog"] = (node) => (calls.push(`reset of ${node}`), 1);
    facade.answers.information = () => ({ watchdog: { measured } }) as NodeInformation;
  };

const testOf = (before: (site: Site) => Promise<unknown>, error?: RegExp) => ({
  before,
  line: "n2 --yes",
  form: ["n2", { yes: "yes" }] as const,
  input: { node: "n2", yes: true },
  error,
});

/** The input is good, and the test runs. Its result is the error. */
export const slowWatchdogRow = testOf(withWatchdog(["n2"], 15_000));

export const nodeRows: Rows = {
  "node test-watchdog": [
    testOf(withWatchdog()),
    testOf(() => Promise.resolve(), /has no watchdog/),
    testOf(withWatchdog([]), /must be drained/),
  ],
};
