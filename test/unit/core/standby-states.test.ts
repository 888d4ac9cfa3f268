import assert from "node:assert/strict";
import { test } from "node:test";
import { backupsOfPeer, backupsToCopy, expiredStates, newestForStandby } from "../../../src/core/index.ts";

/** Which backups of the active site a standby uses and keeps, also if that site is hostile. */

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const NOW = Date.UTC(2027, 0, 10, 12, 30);
const PEER = { clusterId: "first", sinceWallMs: 0 } as never;

function entry(atWallMs: number, clusterId = "first") {
  const id = String(atWallMs);
  const backup = { id, atWallMs, clusterId, job: "standby", role: "web", roleId: "first/web", target: "nas" };
  return { id, clusterId, backup, snapshots: [] } as never as Parameters<typeof expiredStates>[0][number];
}

const every = (stepMs: number, count: number, untilMs = NOW) =>
  Array.from({ length: count }, (_, at) => entry(untilMs - (count - 1 - at) * stepMs));

test("backups of other clusters, from the future and from before the term are not restored", () => {
  const all = backupsOfPeer([entry(NOW + HOUR_MS), entry(NOW, "other"), entry(NOW - HOUR_MS)], PEER, NOW);
  assert.deepEqual(all, [entry(NOW - HOUR_MS)]);
  assert.equal(newestForStandby(all, PEER).size, 1);
  assert.equal(newestForStandby(all, { sinceWallMs: NOW } as never).size, 0);
});

test("no backup is slipped in between those that are kept", () => {
  const kept = every(HOUR_MS, 3);
  assert.deepEqual(backupsToCopy([entry(NOW - MINUTE_MS)], kept), []);
  assert.deepEqual(backupsToCopy([...kept, entry(NOW + 1), entry(NOW + 2)], kept), [entry(NOW + 2)]);
});

test("a flood of backups displaces no state of earlier hours", () => {
  const earlier = every(HOUR_MS, 24, NOW - 2 * HOUR_MS);
  const expired = expiredStates([...earlier, ...every(1_000, 1_000)]);
  assert.deepEqual(
    earlier.filter((one) => expired.includes(one)),
    [],
  );
});

test("after two months, a bounded number of states reaches back more than two weeks", () => {
  const all = every(5 * MINUTE_MS, 60 * 24 * 12);
  const expired = new Set(expiredStates(all));
  const kept = all.filter((one) => !expired.has(one));
  assert.ok(kept.length <= 13 + 48 + 7 + 4, `${kept.length} are kept`);
  assert.ok(kept[0]!.backup.atWallMs < NOW - 14 * 24 * HOUR_MS);
  assert.deepEqual(kept.slice(-12), all.slice(-12));
});
