import assert from "node:assert/strict";
import { test } from "node:test";
import { MusterError } from "../../../src/model/errors.ts";
import type { Incarnation } from "../../../src/service/incarnation.ts";
import { sendCommand } from "../../../src/service/sending.ts";
import type { ViewWatch } from "../../../src/service/view-watch.ts";

function send(node: Partial<Incarnation["node"]>, timeoutMs: number): Promise<unknown> {
  const view = { isHopeless: () => true } as unknown as ViewWatch;
  return sendCommand(
    { node } as Incarnation,
    { verb: "database.batch", operations: [] },
    { timeoutMs, view, reason: () => "alone" },
  );
}

function refuse(): never {
  throw new MusterError("MUSTER_BUSY", { what: "the queue of commands", limit: 1 });
}

test("a command that finds the queue full leaves no timer that would throw later", async ({ mock }) => {
  mock.timers.enable();
  await assert.rejects(send({ command: refuse, isQueued: () => false, forget: () => false }, 100), {
    code: "MUSTER_BUSY",
  });
  assert.doesNotThrow(() => mock.timers.tick(1_000));
});

test("without hope for a view, what was not sent is refused early; what was sent has all its time", async () => {
  await assert.rejects(send({ command: () => 1, isQueued: () => true, forget: () => true }, 3_600_000), {
    code: "MUSTER_NO_QUORUM",
  });
  await assert.rejects(send({ command: () => 1, isQueued: () => false, forget: () => false }, 80), {
    code: "MUSTER_TIMEOUT",
  });
});
