import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { BalancerSnapshot } from "../../../src/nlb/host/messages.ts";
import { Roster } from "../../../src/nlb/host/roster.ts";

/** A host that is dead sends nothing: those that heard it remember it. */

type Peer = BalancerSnapshot["peers"][number];

const peer = (host: number, changes: { incarnation?: number; isEmpty?: boolean; wants?: boolean } = {}): Peer =>
  ({
    host,
    incarnation: changes.incarnation ?? 1,
    address: `10.0.0.${host}`,
    heardAgoMs: 100,
    heartbeat: { isEmpty: changes.isEmpty ?? false, wants: changes.wants ?? true },
  }) as Peer;

describe("the hosts of a balancing cluster", () => {
  let place: string;
  let roster: Roster;
  const open = (): Roster => new Roster(join(place, "others.json"), assert.fail);
  const names = new Map([
    [2, "n2"],
    [3, "n3"],
  ]);
  const check = (...peers: readonly Peer[]): readonly number[] =>
    roster.check({ peers }, names, 10_000).map(({ id }) => id);
  const silent = (): readonly number[] => roster.silent.map(({ id }) => id);
  beforeEach(() => {
    place = mkdtempSync(join(tmpdir(), "muster-roster-"));
    roster = open();
  });
  afterEach(() => rmSync(place, { recursive: true, force: true }));

  test("a host that is no longer heard is reported as missing once, and stays in the list", () => {
    assert.deepEqual(check(peer(2), peer(3)), []);
    assert.deepEqual(check(peer(2)), [3]);
    assert.deepEqual(check(peer(2)), []);
    const [lost] = roster.silent;
    assert.deepEqual([lost?.name, lost?.heardAtWallMs, lost?.hasStopped], ["n3", 9_900, false]);
    assert.deepEqual([check(peer(2), peer(3)), silent()], [[], []]);
  });

  test("it is remembered when this host is restarted", () => {
    check(peer(2), peer(3));
    roster = open();
    assert.deepEqual(silent(), [2, 3], "not heard yet");
    assert.deepEqual(check(peer(2)), [], "it is no news");
    assert.deepEqual(silent(), [3]);
  });

  test("one that was stopped in good order is listed, and known to have stopped", () => {
    check(peer(3, { isEmpty: true, wants: false }));
    check();
    assert.deepEqual(
      roster.silent.map(({ hasStopped }) => hasStopped),
      [true],
    );
  });

  test("a host that has left the cluster is not reported as missing", () => {
    check(peer(2), peer(3));
    roster.forget([3]);
    assert.deepEqual([check(peer(2)), silent()], [[], []]);
    check();
    roster.forget([2]);
    assert.deepEqual([silent(), open().silent], [[], []]);
  });

  test("one that joins again with its number is a host like any other", () => {
    check(peer(3));
    roster.forget([3]);
    check(peer(3, { incarnation: 2 }));
    assert.deepEqual(check(), [3]);
  });
});
