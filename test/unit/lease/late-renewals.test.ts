import assert from "node:assert/strict";
import { test } from "node:test";
import { isLate, LateRenewals } from "../../../src/consensus/lease/rules/late-renewals.ts";

const LEASE_MS = 800;
const MINUTE_MS = 60_000;
const late = (atMs: number, leftMs = 20): { atMs: number; leftMs: number; leaseMs: number } => ({
  atMs,
  leftMs,
  leaseMs: LEASE_MS,
});

test("late is a renewal when less than one tick was left", () => {
  assert.equal(isLate({ leftMs: 100, leaseMs: LEASE_MS }), false);
  assert.equal(isLate({ leftMs: 99, leaseMs: LEASE_MS }), true);
  assert.equal(isLate({ leftMs: -1, leaseMs: LEASE_MS }), true);
});

test("one or two are not reported, nor are several from one pause; the third in five minutes is", () => {
  const renewals = new LateRenewals();
  for (const atMs of [0, 90, 180, MINUTE_MS]) renewals.add(late(atMs));
  assert.equal(renewals.worst(MINUTE_MS), null);
  renewals.add(late(2 * MINUTE_MS, -5));
  assert.equal(renewals.worst(2 * MINUTE_MS)?.leftMs, -5);
});

test("it is over when there was none for five minutes, not when there are fewer than three", () => {
  const renewals = new LateRenewals();
  for (const minute of [0, 1, 2]) renewals.add(late(minute * MINUTE_MS));
  assert.notEqual(renewals.worst(2 * MINUTE_MS), null);
  assert.notEqual(renewals.worst(6.9 * MINUTE_MS), null);
  assert.equal(renewals.worst(7.1 * MINUTE_MS), null);
  renewals.add(late(8 * MINUTE_MS));
  assert.equal(renewals.worst(8 * MINUTE_MS), null, "and then it begins anew");
});

test("rare ones never add up", () => {
  const renewals = new LateRenewals();
  for (let minute = 0; minute < 600; minute += 3) {
    renewals.add(late(minute * MINUTE_MS));
    assert.equal(renewals.worst(minute * MINUTE_MS), null);
  }
});

test("a change of the view lets leases run out: what is late just before and after it does not count", () => {
  const renewals = new LateRenewals();
  for (const minute of [1, 2, 3, 4]) {
    const atMs = minute * MINUTE_MS;
    renewals.add(late(atMs - 1_500, -300));
    renewals.viewChanged(atMs);
    renewals.add(late(atMs + 300, -2_000));
  }
  assert.equal(renewals.worst(4 * MINUTE_MS + 400), null);
});
