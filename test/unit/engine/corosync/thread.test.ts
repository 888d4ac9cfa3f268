import assert from "node:assert/strict";
import { test } from "node:test";
import { CorosyncThread } from "../../../../src/consensus/engine/corosync/thread.ts";
import type { MusterError } from "../../../../src/model/errors.ts";
import { until } from "../../../support/until.ts";

/**
 * The engine's side of a thread that fails; no corosync is needed here, but its libraries' callers are not loaded
 * either.
 */

interface Reported {
  readonly alone: string[];
  readonly notices: string[];
  readonly over: MusterError[];
}

function start(failure: string, hangTimeoutMs: number): { thread: CorosyncThread; reported: Reported } {
  const reported: Reported = { alone: [], notices: [], over: [] };
  const thread = new CorosyncThread({
    worker: { self: { node: 1, incarnation: 1 }, protocolVersion: 1, group: failure },
    linkIntervalMs: 50,
    linkNames: () => [],
    workerUrl: new URL("./broken-worker.ts", import.meta.url),
    hangTimeoutMs,
    onMembers: () => {},
    onMessage: () => {},
    onAlone: (problem) => reported.alone.push(problem),
    onLinks: () => {},
    onNotice: (text) => reported.notices.push(text),
    onRefused: () => undefined,
    onOver: (error) => reported.over.push(error),
  });
  return { thread, reported };
}

test("a thread that is held up: alone, another one is started, and after a few this incarnation is over", async () => {
  const { thread, reported } = start("hangs", 120);
  await until("alone", () => reported.alone.length > 0);
  await until("replaced", () => reported.notices.length > 0);
  await until("over", () => reported.over.length > 0);
  assert.match(reported.over[0]!.message, /\b2\b/);
  await thread.stop();
});

test("a thread that exits by itself is started again, and this node is alone meanwhile", async () => {
  const { thread, reported } = start("ends", 300);
  await until("started again", () => reported.notices.length >= 2);
  await until("alone", () => reported.alone.length > 0);
  await thread.stop();
});

test("a thread that runs and has nothing to report: alone, so that the service can start", async () => {
  const { thread, reported } = start("silent", 300);
  await until("alone", () => reported.alone.length > 0);
  assert.match(reported.alone.join(), /^corosync has not formed a membership[^,]*$/);
  await thread.stop();
  assert.deepEqual(reported.over, []);
});
