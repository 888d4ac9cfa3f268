import assert from "node:assert/strict";
import { test } from "node:test";
import { afterTurn } from "../../../src/core/standby/position.ts";
import type { Position, Turn } from "../../../src/model/standby/pairing.ts";

/**
 * Every state of two sites, up to a few switchovers (docs/proofs/standby.md). A message is never used up, so it can be
 * lost, late or repeated. No step has to follow another, so a site or its command can crash anywhere.
 */

interface Site extends Position {
  /** Its roles may still write. */
  readonly runs: boolean;
  /** It has writes that the other site lacks. */
  readonly isAhead: boolean;
  /** The switchover whose last backups this site has restored. */
  readonly restored: number;
}

interface World {
  readonly sites: readonly Site[];
  /** Each as JSON: the site that it is for, and its turn. */
  readonly messages: readonly string[];
}

interface Rules {
  readonly turn: typeof afterTurn;
  readonly waitsForStop: boolean;
  readonly mayPromote: boolean;
}

const TERMS = 2;
const ATTEMPTS = 2;
const BLANK = { term: 0, attempt: 0, isAhead: false, restored: 0 };
const START: World = {
  sites: [
    { ...BLANK, side: "active", runs: true },
    { ...BLANK, side: "standby", runs: false },
  ],
  messages: [],
};

function changed(world: World, at: number, change: Partial<Site>): World {
  return { ...world, sites: world.sites.with(at, { ...world.sites[at]!, ...change }) };
}

function turned(world: World, at: number, turn: Turn, rules: Rules): World {
  if (turn.kind === "handOver" && rules.waitsForStop && world.sites[at]!.runs) return world;
  const position = rules.turn(world.sites[at]!, turn);
  return typeof position === "string" ? world : changed(world, at, position);
}

function sent(world: World, to: number, turn: Turn): World {
  return { ...world, messages: [...new Set([...world.messages, JSON.stringify([to, turn])])].sort() };
}

function* stepsOf(world: World, rules: Rules): Generator<World> {
  for (const [to, turn] of world.messages.map((text) => JSON.parse(text))) yield turned(world, to, turn, rules);
  for (const [at, own] of world.sites.entries()) {
    const other = world.sites[1 - at]!;
    const { side, term, attempt } = own;
    // A greeting from the first term is never news, and the others differ only in whether they come from a standby.
    if (term > 0) yield sent(world, 1 - at, { kind: "hear", side: side === "standby" ? side : "active", term });
    yield changed(world, at, side === "active" ? { runs: true, isAhead: true } : { runs: false });
    yield turned(world, at, { kind: "resume", attempt }, rules);
    yield turned(world, at, { kind: "rejoin", term }, rules);
    if (side !== "standby" || term >= TERMS) continue;
    if (rules.mayPromote) yield turned(world, at, { kind: "promote", term }, rules);
    if (other.attempt < ATTEMPTS) yield sent(world, 1 - at, { kind: "yield", term, attempt: other.attempt + 1 });
    if (other.side === "yielding" && !(other.runs && rules.waitsForStop))
      yield changed(changed(world, 1 - at, { isAhead: false }), at, { restored: other.attempt });
    if (own.restored > 0) yield sent(world, 1 - at, { kind: "handOver", attempt: own.restored });
  }
}

function explore(rules: Rules): World[] {
  const seen = new Map([[JSON.stringify(START), START]]);
  for (const world of seen.values())
    for (const next of stepsOf(world, rules)) seen.getOrInsert(JSON.stringify(next), next);
  return [...seen.values()];
}

/** What the background tasks do by themselves once the link works. */
function settled(world: World, rules: Rules): string[] {
  let now = world;
  for (const at of [0, 1, 0, 1]) {
    const { side, term } = now.sites[1 - at]!;
    now = turned(now, at, { kind: "hear", side, term }, rules);
    now = turned(now, at, { kind: "resume", attempt: now.sites[at]!.attempt }, rules);
  }
  return now.sites.map(({ side }) => side);
}

const bothServe = ({ sites }: World): boolean => sites.every(({ runs }) => runs);
const hasLost = ({ sites }: World): boolean => sites.some(({ side, isAhead }) => side === "standby" && isAhead);
const RULES: Rules = { turn: afterTurn, waitsForStop: true, mayPromote: false };

test("with switchovers alone, the sites never both serve, and no write is lost", () => {
  const all = explore(RULES);
  assert.ok(
    all.some(({ sites: [first] }) => first!.term === TERMS && first!.runs),
    "the way back was reached",
  );
  assert.equal(all.find(bothServe), undefined);
  assert.equal(all.find(hasLost), undefined);
  for (const world of all) assert.deepEqual(settled(world, RULES).sort(), ["active", "standby"], JSON.stringify(world));
});

test("after forced promotions at any moment, exactly one site is left that serves", () => {
  const rules = { ...RULES, mayPromote: true };
  for (const world of explore(rules))
    assert.equal(settled(world, rules).filter((side) => side === "active").length, 1, JSON.stringify(world));
});

test("the model finds a site that hands over while its roles run, and one that yields twice for a switchover", () => {
  assert.ok(explore({ ...RULES, waitsForStop: false }).some(bothServe));
  const yieldsAgain: typeof afterTurn = (own, turn) =>
    afterTurn(turn.kind === "yield" && own.side === "active" ? { ...own, attempt: turn.attempt - 1 } : own, turn);
  assert.ok(explore({ ...RULES, turn: yieldsAgain }).some(hasLost));
});
