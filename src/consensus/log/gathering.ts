import type { LogState, View } from "./state.ts";

/**
 * When the orderer lets entries wait for each other. A round of messages and syncs costs all members as much as several
 * entries, however many it carries. Waiting changes neither their content nor their order.
 */

/** Longest wait after the round before was sent; a quorum takes a few milliseconds. */
const GATHER_MS = 50;
const GATHER_MAX = 256;

/** So many entries at once come from programs that write in a loop. Fewer never wait for entries yet to come. */
export const CROWD_MIN = 12;
/** Longest wait for the writers that were just answered. */
const CROWD_MS = 10;

/** Whether what was ordered waits: for the round before it, or for the next entries of that round's writers. */
export function isGathering(state: LogState, { outbox, round, committedIndex }: View): boolean {
  const wanted = round.index > committedIndex ? GATHER_MAX : round.expected;
  if (outbox.length >= wanted || state.clock.nowMs - round.atMs >= GATHER_MS) return false;
  return outbox.every(({ sequence, body }) => sequence !== null && body.type === "input");
}

/** When the newest round is committed: its writers are answered now, and those who write in a loop will be back. */
export function expectWriters(state: LogState, { round, outbox }: View): void {
  const writers = round.entries + outbox.length;
  if (writers < CROWD_MIN) return;
  round.expected = Math.min(writers, GATHER_MAX);
  state.effects.push({ kind: "remind", afterMs: CROWD_MS, input: { kind: "gathered", index: round.index } });
}

/** The writers of the round up to this index have had their time. */
export function onGathered({ view }: LogState, index: number): void {
  if (view?.round.index === index) view.round.expected = 0;
}
