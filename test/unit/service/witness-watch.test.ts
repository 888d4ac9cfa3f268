import assert from "node:assert/strict";
import { test } from "node:test";
import type { Witness, WitnessAnswer } from "../../../src/core/quorum/witness.ts";
import type { WitnessRecord } from "../../../src/model/objects.ts";
import { WitnessWatch } from "../../../src/service/checks/witness-watch.ts";

/** Whether each node sees the witness that another one reports as working (Windows: witnesses). */

const MINUTE_MS = 60_000;
const SEEN: WitnessAnswer = {
  kind: "records",
  records: [{ position: 0, epoch: 1, lineage: 1, claimant: { node: 1, incarnation: 1 }, voters: [] }],
};
const share = (id: string): WitnessRecord => ({ id, kind: "fileShare", properties: { SharePath: "/srv/witness" } });

interface Watching {
  readonly sight: WitnessWatch;
  readonly checks: ((answer: WitnessAnswer) => void)[];
  readonly notices: string[];
  watched: WitnessRecord | null;
  nowMs: number;
  tokenMs: number;
}

function watching(): Watching {
  const checks: ((answer: WitnessAnswer) => void)[] = [];
  const notices: string[] = [];
  const witness = { read: (done: (answer: WitnessAnswer) => void) => void checks.push(done) } as unknown as Witness;
  const made: Watching = {
    checks,
    notices,
    watched: share("1.1"),
    nowMs: 0,
    tokenMs: 500,
    sight: new WitnessWatch({
      node: "n2",
      watched: () => made.watched,
      connect: () => witness,
      nowMs: () => made.nowMs,
      tokenMs: () => made.tokenMs,
      onNotice: (text) => notices.push(text),
    }),
  };
  return made;
}

test("a share that is not mounted here is reported with advice, until it is mounted", () => {
  const { sight, checks, notices } = watching();
  sight.reconcile({ nowMs: 0 });
  checks[0]!({ kind: "missing" });
  assert.match(sight.problem!, /\/srv\/witness/);
  sight.reconcile({ nowMs: MINUTE_MS - 1 });
  assert.equal(checks.length, 1);
  sight.reconcile({ nowMs: MINUTE_MS });
  checks[1]!(SEEN);
  assert.equal(sight.problem, null);
  assert.equal(notices.length, 2);
});

test("one that this node cannot reach is reported with the reason", () => {
  const { sight, checks } = watching();
  sight.reconcile({ nowMs: 0 });
  checks[0]!({ kind: "unreachable", reason: "no route to host" });
  assert.match(sight.problem!, /no route to host/);
});

test(
  "one that does not answer is not asked again and again; its answer about a former configuration counts for " +
    "nothing",
  () => {
    const made = watching();
    const { sight, checks } = made;
    sight.reconcile({ nowMs: 0 });
    sight.reconcile({ nowMs: 10 * MINUTE_MS });
    assert.equal(checks.length, 1);
    made.watched = share("2.2");
    sight.reconcile({ nowMs: 10 * MINUTE_MS + 1 });
    assert.equal(checks.length, 2);
    checks[0]!({ kind: "missing" });
    assert.equal(sight.problem, null);
  },
);

test("without a witness to check, or when this node monitors it itself, there is no finding", () => {
  const made = watching();
  made.sight.reconcile({ nowMs: 0 });
  made.checks[0]!({ kind: "missing" });
  made.watched = null;
  made.sight.reconcile({ nowMs: 1 });
  assert.equal(made.sight.problem, null);
});

test("a witness that is repeatedly too slow for a claim is reported, with a detection time that is long enough", () => {
  const made = watching();
  const read = (minute: number, tookMs: number): void => {
    made.sight.reconcile({ nowMs: (made.nowMs = minute * MINUTE_MS) });
    made.nowMs += tookMs;
    made.checks.at(-1)!(SEEN);
  };
  read(0, 50);
  read(1, 1_500);
  assert.deepEqual(made.sight.findings(), [], "one slow read may have been a stall");
  read(2, 1_400);
  const [slow] = made.sight.findings();
  assert.match(slow!.text, /n2 would need about 5 s to get its vote, and has 2\.5 s/);
  assert.equal(slow!.command, "muster cluster set DetectionTime=6.6s --dry-run");
  made.tokenMs = 3_000;
  assert.deepEqual(made.sight.findings(), []);
  made.watched = { id: "2.1", kind: "disk", properties: {} };
  for (const minute of [3, 4]) read(minute, 400);
  assert.match(made.sight.findings()[0]!.text, /about 6 s/, "a claim on a disk has more steps");
});
