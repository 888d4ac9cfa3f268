import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { MusterError } from "../../../src/model/errors.ts";
import type { DatabaseOperation } from "../../../src/model/inputs.ts";
import { JoinedBatches } from "../../../src/service/admission/joined-batches.ts";
import type { SendBatch } from "../../../src/service/admission/joined-batches.ts";
import * as fc from "../../support/fast-check.ts";
import { FacadeOfCore } from "../api/facade.ts";

const set = (key: string, value = 1): DatabaseOperation => ({
  operation: "set",
  key,
  value: { type: "number", value },
});

/** The real core, a moment away, unless `send` stands in for it. */
function joining(send?: SendBatch) {
  const facade = new FacadeOfCore();
  const sent: string[] = [];
  const batches = new JoinedBatches(async (batch, timeoutMs) => {
    sent.push(batch.operations.map(({ key }) => key).join(""));
    await turn();
    return send?.(batch, timeoutMs) ?? facade.command(batch);
  });
  const write = (operations: readonly DatabaseOperation[], timeoutMs = 1_000): Promise<string> =>
    batches.write({ verb: "database.batch", operations }, timeoutMs).then(
      () => "done",
      (error: MusterError) => `${error.code} ${error.details["field"] ?? ""}`.trim(),
    );
  return { facade, sent, write };
}

test("the first goes at once, and those that arrive meanwhile go together", async () => {
  const { sent, write } = joining();
  const all = [..."abcd"].map((key) => write([set(key)]));
  assert.deepEqual(sent, ["a"]);
  assert.deepEqual(await Promise.all(all), ["done", "done", "done", "done"]);
  assert.deepEqual(sent, ["a", "bcd"]);
});

test("a condition, the same key and another time limit keep batches apart", async () => {
  const { sent, write } = joining();
  const condition = { operation: "exists", key: "x" } as const;
  await Promise.all([
    write([set("a")]),
    write([set("b")]),
    write([condition]),
    write([set("b")]),
    write([set("c")], 5),
  ]);
  assert.deepEqual(sent, ["a", "x", "b", "b", "c"]);
});

test("what is joined is never too large for a batch", async () => {
  const { sent, write } = joining();
  const keys = Array.from({ length: 3_000 }, (_, at) => `k${at}`);
  await Promise.all(keys.map((key) => write([{ operation: "delete", key }])));
  assert.equal(sent.join(""), keys.join(""));
});

test("a batch that may still take effect is not sent again", async () => {
  const { sent, write } = joining(() => Promise.reject(new MusterError("MUSTER_TIMEOUT", { timeoutMs: 1 })));
  const outcomes = await Promise.all([..."abc"].map((key) => write([set(key)])));
  assert.deepEqual(new Set(outcomes), new Set(["MUSTER_TIMEOUT"]));
  assert.deepEqual(sent, ["a", "bc"]);
});

test("no caller waits for ever: neither for a batch that hangs, nor for writers that do not come back", async ({
  mock,
}) => {
  const crowded = joining();
  await Promise.all([..."abcdefghijklmnop"].map((key) => crowded.write([set(key)])));
  assert.equal(await crowded.write([set("z")]), "done");
  mock.timers.enable({ apis: ["setTimeout"] });
  const { sent, write } = joining(() => new Promise(() => undefined));
  for (const key of "ab") void write([set(key)]);
  mock.timers.tick(20);
  assert.deepEqual(sent, ["a", "b"]);
});

test("each writer gets its own answer, and a watcher sees each accepted value once", () =>
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(30), fc.boolean()), { maxLength: 40, size: "max" }), async (writers) => {
      const { facade, write } = joining();
      const seen: number[] = [];
      facade.onDatabaseChange(({ keys }) => seen.push(...keys.map(({ value }) => Number(value!.value))));
      const outcomes = await Promise.all(
        writers.map(([key, isValid], at) => write([set(`k${key}`, at), ...(isValid ? [] : [set(`half${at}`, 0.5)])])),
      );
      assert.deepEqual(
        outcomes,
        writers.map(([, isValid]) => (isValid ? "done" : "MUSTER_INVALID_ARGUMENT operations[2].value")),
      );
      assert.deepEqual(
        seen.sort((a, b) => a - b),
        writers.flatMap(([, isValid], at) => (isValid ? [at] : [])),
      );
    }),
  ));
