import assert from "node:assert/strict";
import { test } from "node:test";
import type { KnownMember } from "../../../src/service/directory/cluster-files.ts";
import { EngineLinks, withSameLinks } from "../../../src/service/engines/engine-links.ts";

/** What corosync is given while links change: at least one always works. */

const SETTLED_MS = 3_000;

function nodes(links: Readonly<Record<number, string>>, ids: readonly number[] = [1, 2, 3]): KnownMember[] {
  return ids.map((id) => ({
    id,
    name: `n${id}`,
    addresses: Object.values(links).map((prefix) => `${prefix}.${id}`),
    links: Object.keys(links).map(Number),
  }));
}

function numbersOf(members: readonly KnownMember[]): (readonly number[] | undefined)[] {
  return members.map((node) => node.links?.toSorted());
}

/** The step taken after each moment, when these links of node 1 are connected. */
function follow(
  from: readonly KnownMember[],
  wanted: readonly KnownMember[],
  members: readonly number[],
  moments: readonly { readonly atMs: number; readonly connected: Readonly<Record<number, readonly number[]>> }[],
): (readonly number[] | undefined)[] {
  let now = from;
  let connected: Readonly<Record<number, readonly number[]>> = {};
  const links = new EngineLinks(
    1,
    () => now,
    () =>
      Object.entries(connected).flatMap(([node, all]) =>
        all.map((link) => ({ node: Number(node), link, isConnected: true })),
      ),
  );
  return moments.map((moment) => {
    ({ connected } = moment);
    now = links.next(wanted, members, moment.atMs);
    const [first, ...others] = numbersOf(now);
    for (const other of others) assert.deepEqual(other, first);
    return first;
  });
}

test("the old link goes when the new one has reached every member for a moment", () => {
  const seen = follow(
    nodes({ 0: "10.0.0" }),
    nodes({ 1: "10.0.1" }),
    [1, 2, 3],
    [
      { atMs: 0, connected: { 2: [0], 3: [0] } },
      { atMs: 1_000, connected: { 2: [0, 1], 3: [0] } },
      { atMs: 9_000, connected: { 2: [0, 1], 3: [0, 1] } },
      { atMs: 9_000 + SETTLED_MS - 1, connected: { 2: [0, 1], 3: [0, 1] } },
      { atMs: 9_000 + SETTLED_MS, connected: { 2: [0, 1], 3: [0, 1] } },
    ],
  );
  assert.deepEqual(seen, [[0, 1], [0, 1], [0, 1], [0, 1], [1]]);
});

test("a member that is no longer reached restarts the timer; nodes that are down do not count", () => {
  const both = { 2: [0, 1] };
  const seen = follow(
    nodes({ 0: "10.0.0" }),
    nodes({ 1: "10.0.1" }),
    [1, 2],
    [
      { atMs: 0, connected: both },
      { atMs: 2_000, connected: { 2: [0] } },
      { atMs: 4_000, connected: both },
      { atMs: 6_000, connected: both },
      { atMs: 7_000, connected: both },
    ],
  );
  assert.deepEqual(seen, [[0, 1], [0, 1], [0, 1], [0, 1], [1]]);
});

test("a node that is alone keeps all links; a cluster of one node has nothing to wait for", () => {
  const alone = { connected: {} };
  const moments = [
    { atMs: 0, ...alone },
    { atMs: 60_000, ...alone },
  ];
  assert.deepEqual(follow(nodes({ 0: "10.0.0" }), nodes({ 1: "10.0.1" }), [1], moments), [
    [0, 1],
    [0, 1],
  ]);
  assert.deepEqual(follow(nodes({ 0: "10.0.0" }, [1]), nodes({ 1: "10.0.1" }, [1]), [1], moments), [[0, 1], [1]]);
});

test("a node that was evicted keeps the links that the others have", () => {
  const [leaving] = nodes({ 0: "10.0.0", 1: "10.0.1" }, [3]);
  const [like] = nodes({ 1: "10.0.1" }, [1]);
  assert.deepEqual(withSameLinks([leaving!], like), [{ id: 3, name: "n3", addresses: ["10.0.1.3"], links: [1] }]);
  assert.deepEqual(withSameLinks([leaving!], nodes({ 2: "10.0.2" }, [1])[0]), []);
});

test("a link more is there at once, and so is a node more", () => {
  const moment = [{ atMs: 0, connected: { 2: [0] } }];
  assert.deepEqual(follow(nodes({ 0: "10.0.0" }), nodes({ 0: "10.0.0", 1: "10.0.1" }), [1, 2, 3], moment), [[0, 1]]);
  assert.deepEqual(follow(nodes({ 0: "10.0.0" }, [1, 2]), nodes({ 0: "10.0.0" }), [1, 2], moment), [[0]]);
});
