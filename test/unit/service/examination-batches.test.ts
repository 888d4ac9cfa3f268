import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_BYTES_MAX } from "../../../src/consensus/engine/contract.ts";
import { ExaminationBatches } from "../../../src/service/peers/examination-batches.ts";
import type { Examination } from "../../../src/service/peers/payloads.ts";

/** Each answer repeats the value that was examined. n3 is silent. */
function open() {
  const calls: string[] = [];
  const answerOf = ({ after }: Examination) => ({ before: null, after: String(after["Value"]) });
  const ask = async (node: string, method: string, about: Examination | Examination[]) => {
    assert.ok(JSON.stringify(about).length < MESSAGE_BYTES_MAX);
    calls.push(`${method} ${node} ${[about].flat().length}`);
    return node === "n3" ? null : Array.isArray(about) ? about.map(answerOf) : answerOf(about);
  };
  const batches = new ExaminationBatches({ ask: ask as never });
  const askAll = async (node: string, values: readonly string[], type = "a") => {
    const results = await Promise.all(
      values.map((Value) => batches.ask(node, { type, before: null, after: { Value } })),
    );
    return results.map((one) => one?.after);
  };
  return { calls, askAll };
}

test("examinations that wait for a node go together, and each gets its own answer", async () => {
  const { calls, askAll } = open();
  const values = ["1", "2", "3"];
  const answers = await Promise.all([askAll("n2", values), askAll("n2", ["4"], "b"), askAll("n3", values)]);
  assert.deepEqual(answers, [values, ["4"], [undefined, undefined, undefined]]);
  assert.deepEqual(calls.sort(), [
    "examine n2 1",
    "examine n2 1",
    "examine n3 1",
    "examineAll n2 2",
    "examineAll n3 2",
  ]);
  const long = values.flatMap((one) => [one.repeat(12_000), one.repeat(12_001)]);
  assert.deepEqual(await askAll("n2", long), long);
});
