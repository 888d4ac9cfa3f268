import assert from "node:assert/strict";
import { test } from "node:test";
import { checksInTurn } from "../../../src/drivers/file-servers/share-paths.ts";
import type { ToolResult } from "../../../src/platform/run.ts";

test("while a check of the shares waits for a paused volume, no further one is started", async () => {
  const started: PromiseWithResolvers<ToolResult>[] = [];
  const run = (): Promise<ToolResult> => started[started.push(Promise.withResolvers()) - 1]!.promise;
  const check = checksInTurn(new AbortController().signal, run, 20);
  for (let round = 0; round < 3; round++) await assert.rejects(check([]), /did not answer/);
  assert.equal(started.length, 1);
  started[0]!.resolve({ code: 0, output: "old", errors: "" });
  await assert.rejects(check([]), /did not answer/);
  assert.equal(started.length, 2);
});
