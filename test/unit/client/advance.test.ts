import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { givenTimeoutMs } from "../../../src/cli/common.ts";
import { settle } from "../../../src/client/settle.ts";
import type { WaitOptions } from "../../../src/client/settle.ts";

const SENT = { settled: "offline", noun: "resource", name: "data", node: null, before: [], at: null } as const;

/** Waits for a stop that takes ten minutes. Each poll takes five seconds. @param change to the resource meanwhile */
function stop(context: TestContext, options: WaitOptions, change: (nowMs: number) => object = () => ({})) {
  let nowMs = 0;
  context.mock.method(performance, "now", () => nowMs);
  context.mock.method(globalThis, "setTimeout", (action: () => void) => ((nowMs += 5_000), action()));
  const reason = { text: "It stops.", forMs: 0 };
  const common = { name: "data", group: "db", nodes: [], reason, properties: {}, privateProperties: {} };
  const resource = () => ({
    ...common,
    ...(nowMs < 600_000 ? { state: "OfflinePending", ...change(nowMs) } : { state: "Offline" }),
  });
  const ask = async (query: string) =>
    query === "role show" ? { name: "db", reason } : query === "resource list" ? [resource()] : resource();
  return settle({ ask } as never, SENT, options);
}

test("a command waits, and reports, for as long as a node works on its resource", async (context) => {
  const report = context.mock.fn();
  assert.equal(await stop(context, { limitMs: givenTimeoutMs({}), report }), "data is offline");
  assert.ok(report.mock.callCount() > 50);
});

test("a command waits while the description of its progress changes", async (context) => {
  const change = (nowMs: number) => ({ state: "Online", reason: { text: `${Math.floor(nowMs / 30_000)} %` } });
  assert.equal(await stop(context, {}, change), "data is offline");
});

test("a command stops waiting for a stop that is stuck", (context) =>
  assert.rejects(
    stop(context, {}, () => ({ conditions: [{ kind: "stopStuck" }] })),
    { code: "MUSTER_GROUP_PENDING" },
  ));

test("--timeout limits a wait that advances", (context) =>
  assert.rejects(stop(context, { limitMs: givenTimeoutMs({ timeout: "2m" }) }), { code: "MUSTER_GROUP_PENDING" }));
