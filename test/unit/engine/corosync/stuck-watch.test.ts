import assert from "node:assert/strict";
import { test } from "node:test";
import { STUCK_CHECK_MS, StuckWatch } from "../../../../src/consensus/engine/corosync/stuck-watch.ts";

const HANG_MS = 3_000;

function watched() {
  const watch = new StuckWatch();
  let nowMs = 0;
  const check = (seen: Parameters<StuckWatch["isStuck"]>[1], afterMs = STUCK_CHECK_MS): boolean =>
    watch.isStuck((nowMs += afterMs), seen, HANG_MS);
  const msUntilRestart = (): number => {
    const fromMs = nowMs;
    while (!check("alone")) continue;
    return nowMs - fromMs;
  };
  return { check, msUntilRestart };
}

test("a stuck corosync is restarted after one hang timeout, and later each time that does not help", () => {
  const { check, msUntilRestart } = watched();
  check("admitted");
  const waits = Array.from({ length: 6 }, () => [msUntilRestart(), check("absent")][0]);
  assert.deepEqual(waits, [3_000, 6_000, 12_000, 24_000, 30_000, 30_000]);
  check("admitted");
  assert.equal(msUntilRestart(), HANG_MS);
});

test("a corosync that has just started gets two hang timeouts", () => {
  const { check, msUntilRestart } = watched();
  check("admitted");
  check("absent");
  assert.equal(msUntilRestart(), 2 * HANG_MS);
});

test("a corosync that answers but stays apart from a majority is restarted after two hang timeouts", () => {
  const { check } = watched();
  check("admitted");
  let checks = 1;
  while (!check("apart")) checks++;
  assert.equal(checks * STUCK_CHECK_MS, 2 * HANG_MS);
});

test("a stall of the service is not blamed on corosync", () => {
  const { check } = watched();
  check("admitted");
  assert.equal(check("alone", 60_000), false);
});
