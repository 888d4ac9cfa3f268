import assert from "node:assert/strict";
import { test } from "node:test";
import { slotSettings } from "../../../src/drivers/postgresql/configuration.ts";
import { collationDanger, whyCollationsDiffer } from "../../../src/drivers/postgresql/dangers.ts";
import { lastForkOf, obstacleOf, segmentOf } from "../../../src/drivers/postgresql/rules/log.ts";
import type { OwnLog } from "../../../src/drivers/postgresql/rules/log.ts";
import { CONDITION_TEXT_MAX } from "../../../src/model/status/conditions.ts";
import { problemOf } from "../../support/next-lines.ts";

const segmentBytes = 16 * 1_024 ** 2;
const at = (segment: number): number => segment * segmentBytes + 40;
const hex = (number: number): string => number.toString(16).toUpperCase().padStart(8, "0");
const segments = (timeline: number, ...numbers: number[]): string[] =>
  numbers.map((number) => hex(timeline) + hex(Math.floor(number / 256)) + hex(number % 256));
const HISTORIES = ["00000002.history", "00000003.history"];

/** The primary has left timeline 1 in segment 5, and writes segment 7 of timeline 3. */
function obstacle(own: Partial<OwnLog>, files = [...HISTORIES, ...segments(1, 4), ...segments(3, 5, 6, 7)]) {
  const log: OwnLog = { points: [{ timeline: 1, position: at(4) }], files: [], canReplay: false, segmentBytes, ...own };
  return obstacleOf(log, { timeline: 3, flushed: at(7), history: [{ timeline: 1, position: at(5) }], files });
}

test("the number of a segment depends on the size of segments", () => {
  assert.equal(segmentOf("000000030000000100000002", segmentBytes), 258);
  assert.equal(segmentOf("000000030000000100000002", 1_024 ** 3), 6);
  assert.equal(segmentOf("000000030000000100000002.partial", segmentBytes), null);
});

test("a standby has a gap only if neither server has a file that it needs", () => {
  assert.equal(obstacle({}), null);
  const earlier = { points: [{ timeline: 1, position: at(3) }], files: segments(1, 3) } as const;
  assert.equal(obstacle(earlier), "gap");
  assert.equal(obstacle({ ...earlier, canReplay: true }), null);
  assert.equal(obstacle({}, [...HISTORIES, ...segments(1, 4), ...segments(3, 5, 7)]), "gap");
  const withoutHistory = ["00000003.history", ...segments(1, 4), ...segments(3, 5, 6, 7)];
  assert.equal(obstacle({}, withoutHistory), "gap");
  assert.equal(obstacle({ files: HISTORIES }, withoutHistory), null);
});

test("a standby has diverged if it must replay beyond the fork", () => {
  const redo = { timeline: 1, position: at(4) };
  assert.equal(obstacle({ points: [redo, { timeline: 1, position: at(5) }] }), null);
  assert.equal(obstacle({ points: [redo, { timeline: 1, position: at(5) + 1 }] }), "diverged");
  assert.equal(obstacle({ points: [redo, { timeline: 2, position: at(5) }] }), "diverged");
});

test("subscribers wait for the slots of the standbys that commits wait for", () => {
  const slotsOf = (...names: string[]) => slotSettings(names)["synchronized_standby_slots"];
  assert.equal(slotsOf("muster_none_0", "muster_12_0a1b_7"), "muster_none,muster_12");
  assert.equal(slotsOf(), "");
});

test("collations differ only if both versions are known", () => {
  const bookworm = { libc: "glibc 2.36", icu: "153.120" };
  assert.equal(whyCollationsDiffer(bookworm, bookworm), null);
  assert.equal(whyCollationsDiffer(bookworm, { libc: null, icu: null }), null);
  assert.equal(
    whyCollationsDiffer({ libc: "glibc 2.41", icu: "153.128" }, bookworm),
    "has glibc 2.41, and the primary glibc 2.36; ICU's collation 153.128, and the primary 153.120",
  );
});

test("the risk of different collations has a command that shows the versions, and its text is not cut", () => {
  const why = whyCollationsDiffer({ libc: "glibc 2.41", icu: "153.128" }, { libc: "glibc 2.36", icu: "153.120" })!;
  const { text, command } = collationDanger("orders", "n".repeat(63), why);
  assert.match(command!, /^muster postgresql psql orders -- .*datcollversion/);
  assert.equal(problemOf(command!), null);
  assert.ok(text.length <= CONDITION_TEXT_MAX);
});

test("only the newest timeline of a standby's segments can reach beyond a fork", () => {
  const history = [
    { timeline: 1, position: at(5) },
    { timeline: 2, position: at(6) },
  ];
  const forkOf = (...files: string[]) => lastForkOf({ files: [...HISTORIES, ...files], segmentBytes }, history);
  assert.deepEqual(forkOf(...segments(1, 4, 5)), { ...history[0], file: segments(1, 5)[0] });
  assert.deepEqual(forkOf(...segments(1, 5), ...segments(2, 5, 6)), { ...history[1], file: segments(2, 6)[0] });
  assert.equal(forkOf(...segments(1, 4)), null, "it has not reached the fork");
  assert.equal(forkOf(...segments(1, 5), ...segments(3, 6)), null, "it is on the primary's timeline");
  assert.equal(forkOf(), null);
});
