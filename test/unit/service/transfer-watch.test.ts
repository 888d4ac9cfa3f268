import assert from "node:assert/strict";
import { test } from "node:test";
import { MusterError } from "../../../src/model/errors.ts";
import { CatchUpFailures } from "../../../src/service/catch-up-failures.ts";
import { TransferWatch } from "../../../src/service/checks/transfer-watch.ts";
import { Driver } from "../core/driver.ts";
import { ControllerBench } from "./controller-bench.ts";

async function watchOf(self: number, nodes: number, closed: ReadonlySet<number>, tried: number[] = []) {
  const watch = new TransferWatch({
    self,
    nameOf: (node) => `n${node}`,
    ping: async ({ node }) => {
      tried.push(node);
      if (closed.has(node)) throw new MusterError("MUSTER_NOT_REACHABLE", { address: "x", problem: "no answer" });
    },
    port: 3344,
  });
  const bench = new ControllerBench([watch], Driver.started(nodes));
  await bench.after(0);
  return bench;
}

test("a peer that refuses connections twice is reported with the TCP port, until it accepts one", async () => {
  const closed = new Set([3]);
  const watch = await watchOf(1, 3, closed);
  await watch.after(4_000);
  assert.deepEqual(watch.findings(), []);
  await watch.after(4_000);
  assert.match(watch.findings()[0]!.text, /^n1 cannot connect to n3 \(no answer\)\. Open TCP port 3344/);
  closed.clear();
  await watch.after(4_000);
  assert.deepEqual(watch.findings(), []);
});

test("in a large cluster a node tries the four that follow it", async () => {
  const tried: number[] = [];
  await (await watchOf(62, 64, new Set(), tried)).after(4_000);
  assert.deepEqual(tried, [63, 64, 1, 2]);
});

test("a node gives up catching up only when one source has failed for long", () => {
  const failures = new CatchUpFailures();
  for (const atMs of [0, 2_000, 4_000, 6_000]) assert.equal(failures.failed(1, atMs), false);
  assert.equal(failures.failed(2, 9_000), false, "the first source has died, and this is another");
  failures.reset();
  for (const atMs of [20_000, 24_000]) assert.equal(failures.failed(2, atMs), false);
  assert.equal(failures.failed(2, 28_000), true);
});
