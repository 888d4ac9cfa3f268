import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  ASIDE_AFTER_MS,
  BACK_AFTER_MS,
  BLIP_MS,
  newestVotes,
  SILENCE_MS,
  StandingAside,
  whoStandsAside,
  WithdrawalCost,
} from "../../../../src/consensus/engine/corosync/connectivity.ts";
import type { Row } from "../../../../src/consensus/engine/corosync/connectivity.ts";

/**
 * All nodes hear each other, except for these pairs; `oneDirection`: the first hears the second, not the other way
 * round.
 */
function rowsOf(
  count: number,
  cut: readonly (readonly [number, number])[],
  oneDirection: readonly (readonly [number, number])[] = [],
): Row[] {
  const nodes = Array.from({ length: count }, (_, position) => position + 1);
  const isCut = (a: number, b: number): boolean =>
    cut.some(([x, y]) => (x === a && y === b) || (x === b && y === a)) ||
    oneDirection.some(([x, y]) => y === a && x === b);
  return nodes.map((node) => ({
    node,
    heard: nodes.filter((other) => other !== node && !isCut(node, other)),
    cost: WithdrawalCost.idle,
  }));
}

test("of two nodes with equal votes, the one without roles withdraws", () => {
  const { withdrawn, idle, runsRoles } = WithdrawalCost;
  const rows = (...costs: number[]): Row[] =>
    rowsOf(3, [[1, 2]]).map(({ node, heard }) => ({ node, heard, cost: costs[node - 1]! }));
  assert.deepEqual(whoStandsAside(3, rows(idle, runsRoles, idle)), [1]);
  assert.deepEqual(whoStandsAside(3, rows(withdrawn, idle, runsRoles)), [1], "the roles have moved since");
  assert.deepEqual(whoStandsAside(3, rows(idle, runsRoles, idle), [[1, 1]]), [2], "votes come first");
});

describe("who stands aside", () => {
  const cases: readonly (readonly [string, Row[], readonly number[]])[] = [
    ["nobody, when all reach all", rowsOf(3, []), []],
    ["two that miss each other and both reach a third: the higher one", rowsOf(3, [[1, 2]]), [2]],
    ["the one in the middle stays", rowsOf(3, [[2, 3]]), [3]],
    [
      "who misses most goes",
      rowsOf(5, [
        [2, 1],
        [2, 3],
        [2, 4],
      ]),
      [2],
    ],
    [
      "two separate cuts: one of each",
      rowsOf(5, [
        [1, 2],
        [3, 4],
      ]),
      [2, 4],
    ],
    ["a cut one way is a cut", rowsOf(3, [], [[1, 2]]), [2]],
    [
      "a clean partition is nobody's business",
      rowsOf(4, [
        [1, 3],
        [1, 4],
        [2, 3],
        [2, 4],
      ]),
      [],
    ],
  ];
  for (const [name, rows, expected] of cases) {
    test(name, () => {
      // All nodes of a connected component reach the same answer.
      const answers = rows.filter((row) => row.heard.length > 0).map((row) => whoStandsAside(row.node, rows));
      for (const answer of answers) assert.deepEqual(answer, expected);
    });
  }

  test("who has no vote goes before who has one", () => {
    assert.deepEqual(
      whoStandsAside(3, rowsOf(3, [[1, 2]]), [
        [1, 0],
        [2, 1],
        [3, 0],
      ]),
      [1],
    );
    assert.deepEqual(
      whoStandsAside(3, rowsOf(3, [[1, 2]]), [
        [1, 1],
        [2, 1],
        [3, 1],
      ]),
      [2],
    );
    assert.deepEqual(
      whoStandsAside(
        1,
        rowsOf(5, [
          [2, 1],
          [2, 3],
          [2, 4],
        ]),
        [
          [1, 1],
          [2, 1],
          [3, 1],
          [4, 1],
          [5, 1],
        ],
      ),
      [2],
      "equal votes: who lacks most",
    );
  });

  test("what is left always reaches each other", () => {
    for (let seed = 1; seed <= 500; seed++) {
      let state = seed;
      const next = (): number => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
      const count = 2 + Math.floor(next() * 7);
      const cut: [number, number][] = [];
      for (let a = 1; a <= count; a++) for (let b = a + 1; b <= count; b++) if (next() < 0.25) cut.push([a, b]);
      const rows = rowsOf(count, cut);
      const aside = whoStandsAside(1, rows);
      const stays = rows.filter(
        (row) => !aside.includes(row.node) && (row.node === 1 || rows[0]!.heard.includes(row.node)),
      );
      if (aside.includes(1)) continue;
      for (const a of stays)
        for (const b of stays)
          assert.ok(a === b || a.heard.includes(b.node), `seed ${seed}: ${a.node} and ${b.node} both stay`);
    }
  });
});

test("nothing is done before it has lasted, and not just after a start", () => {
  const standing = new StandingAside(0, 10_000);
  assert.equal(standing.next(5_000, "runsRoles"), false, "the others may just not have been heard yet");
  assert.equal(standing.next(10_000, "runsRoles"), false);
  assert.equal(standing.next(10_000 + ASIDE_AFTER_MS - 1, "runsRoles"), false);
  assert.equal(standing.next(10_000 + ASIDE_AFTER_MS, "runsRoles"), true);
  assert.equal(standing.isAside, true);
  assert.equal(standing.next(20_000, null), false);
  assert.equal(standing.next(21_000, "runsRoles"), false, "it flaps: from the beginning");
  assert.equal(standing.next(22_000, null), false);
  assert.equal(standing.next(22_000 + BACK_AFTER_MS, null), true);
  assert.equal(standing.isAside, false);
});

test("a message that comes late does not undo a cut, two do", () => {
  const standing = new StandingAside(0, 0);
  assert.equal(standing.next(1_000, "runsRoles"), false);
  assert.equal(standing.next(1_250, null), false);
  assert.equal(standing.next(1_250 + BLIP_MS - 1, "runsRoles"), false);
  assert.equal(standing.next(1_000 + ASIDE_AFTER_MS, "runsRoles"), true);
  const other = new StandingAside(0, 0);
  assert.equal(other.next(1_000, "runsRoles"), false);
  for (const nowMs of [1_500, 1_500 + BLIP_MS]) assert.equal(other.next(nowMs, null), false);
  assert.equal(other.next(1_000 + ASIDE_AFTER_MS, "runsRoles"), false, "from the beginning");
});

test("an idle node and an unheard one withdraw before corosync gives a node up", () => {
  const tokenMs = 2_500;
  for (const withdrawal of ["idle", "unheard"] as const) {
    const standing = new StandingAside(0, 0, () => tokenMs);
    const atMs = Array.from({ length: 40 }, (_, index) => index * 250).find((nowMs) =>
      standing.next(nowMs, withdrawal),
    );
    assert.ok(SILENCE_MS + atMs! < 2.2 * tokenMs, `${withdrawal}: after ${atMs} ms`);
  }
});

test("with a long token, a node with roles withdraws only after three tokens", () => {
  const standing = new StandingAside(0, 0, () => 2_500);
  assert.deepEqual(
    [0, 1_500, 7_499, 7_500].map((nowMs) => standing.next(nowMs, "runsRoles")),
    [false, false, false, true],
  );
});

test("with a long token, a stall that hides a cut for a second delays the withdrawal only by that second", () => {
  const withdrawsAtMs = (isCut: (nowMs: number) => boolean): number | undefined => {
    const standing = new StandingAside(0, 0, () => 2_500);
    const times = Array.from({ length: 240 }, (_, index) => index * 250);
    return times.find((nowMs) => standing.next(nowMs, isCut(nowMs) ? "runsRoles" : null));
  };
  assert.equal(
    withdrawsAtMs((nowMs) => nowMs % 6_000 < 5_000),
    8_500,
  );
  // Stalls that look like a cut do not add up.
  assert.equal(
    withdrawsAtMs((nowMs) => nowMs % 6_000 < 1_000),
    undefined,
  );
});

test("votes that are not yet committed decide who withdraws, until others are committed in their place", () => {
  const weights = (version: number, ...voters: number[]) => ({
    version,
    witness: null,
    votes: [1, 2, 3, 4, 5].map((node) => ({ node, store: "s", votes: Number(voters.includes(node)) })),
  });
  const rows = rowsOf(5, [
    [2, 3],
    [4, 5],
  ]);
  const all = newestVotes([weights(7, 1, 2, 3, 4, 5)]);
  const appended = newestVotes([weights(8, 1, 3, 5), weights(7, 1, 2, 3, 4, 5)]);
  assert.deepEqual(whoStandsAside(1, rows, all.votes), [3, 5]);
  assert.deepEqual(whoStandsAside(1, rows, appended.votes), [2, 4]);
  assert.ok(all.version < appended.version && appended.version < newestVotes([weights(8, 1, 2, 4)]).version);
});
