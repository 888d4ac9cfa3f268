import assert from "node:assert/strict";
import { test } from "node:test";
import { CallJournal, closeJournal, openJournal } from "../../../src/monitor/call-journal.ts";
import type { Call } from "../../../src/monitor/call-journal.ts";
import { Culprits } from "../../../src/monitor/supervisor/culprits.ts";

const call = (resource: string): Call => ({ resource, what: `isAlive of '${resource}'` });
const HOUR_MS = 3_600_000;

test("the calls that a monitor was in are known after it has exited", () => {
  const descriptor = openJournal();
  assert.ok(descriptor !== null);
  const journal = new CallJournal(descriptor);
  const [endFirst] = [journal.begin(call("a")), journal.begin(call("b")), journal.begin(call("ä".repeat(200)))];
  endFirst!();
  journal.begin(call("c"));
  const { blamed, open } = closeJournal(descriptor);
  assert.equal(blamed, null);
  assert.deepEqual(open.slice(0, 2), [call("c"), call("b")]);
  const other = openJournal();
  new CallJournal(other).blame(call("d"));
  assert.deepEqual(closeJournal(other), { blamed: call("d"), running: null, open: [] });
  assert.deepEqual(closeJournal(null), { blamed: null, running: null, open: [] });
});

test("the one that is to blame: named, alone, or there each time", () => {
  const culprits = new Culprits();
  const [a, b, c] = [call("a"), call("b"), call("c")] as const;
  assert.deepEqual(culprits.find({ blamed: a, running: null, open: [a, b, c] }, 0), [a]);
  assert.deepEqual(culprits.find({ blamed: null, running: c, open: [b] }, 0), [c]);
  assert.deepEqual(culprits.find({ blamed: null, running: null, open: [b] }, 0), [b]);
  assert.deepEqual(culprits.find({ blamed: null, running: null, open: [] }, 0), []);
  assert.deepEqual(culprits.find({ blamed: null, running: null, open: [a, b] }, 0), []);
  assert.deepEqual(culprits.find({ blamed: null, running: null, open: [b, c] }, HOUR_MS), [b]);
  assert.deepEqual(
    culprits.find({ blamed: null, running: null, open: [a, b] }, 2 * HOUR_MS + 1),
    [],
    "long ago does not count",
  );
});
