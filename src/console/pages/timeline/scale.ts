/** Time as width: where nothing happens, hours take no more space than a gap. */

/** A part of the picture, in shares of its width. */
export interface Piece {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly from: number;
  readonly until: number;
  readonly isIdle: boolean;
}

/** So much of the time without anything happening is squeezed. */
const IDLE_SHARE = 0.04;
const IDLE_LEAST_MS = 20_000;
/** The margin shown around an event. */
const AROUND_SHARE = 0.15;
const AROUND_LEAST_MS = 2_000;
const GAP = 0.035;
/** All gaps together. */
const GAPS_MOST = 0.35;

/** @param moments when something happened, in any order */
export function squeezed(moments: readonly number[], fromMs: number, untilMs: number): Piece[] {
  const idleMs = Math.max(IDLE_LEAST_MS, (untilMs - fromMs) * IDLE_SHARE);
  const busy = busyTimes(moments, fromMs, untilMs, idleMs);
  const parts: { readonly fromMs: number; readonly untilMs: number; readonly isIdle: boolean }[] = [];
  let endMs = fromMs;
  for (const one of busy) {
    if (one.fromMs > endMs) parts.push({ fromMs: endMs, untilMs: one.fromMs, isIdle: true });
    parts.push({ ...one, isIdle: false });
    endMs = one.untilMs;
  }
  if (endMs < untilMs) parts.push({ fromMs: endMs, untilMs, isIdle: true });
  const idle = parts.filter(({ isIdle }) => isIdle).length;
  const isAllIdle = idle === parts.length;
  const gap = isAllIdle ? 1 / idle : Math.min(GAP, GAPS_MOST / Math.max(1, idle));
  // A burst of seconds is read as easily as one of hours: its logarithm counts.
  const weigh = (one: { readonly fromMs: number; readonly untilMs: number }): number =>
    Math.log2(2 + (one.untilMs - one.fromMs) / 1_000);
  const weight = parts.filter(({ isIdle }) => !isIdle).reduce((sum, one) => sum + weigh(one), 0);
  let from = 0;
  return parts.map((one, position) => {
    const width = one.isIdle ? gap : ((1 - gap * idle) * weigh(one)) / weight;
    const until = position === parts.length - 1 ? 1 : from + width;
    const piece = { ...one, from, until };
    from = until;
    return piece;
  });
}

function busyTimes(
  moments: readonly number[],
  fromMs: number,
  untilMs: number,
  idleMs: number,
): { fromMs: number; untilMs: number }[] {
  const busy: { fromMs: number; untilMs: number }[] = [];
  for (const ms of moments.filter((one) => one >= fromMs && one <= untilMs).sort((left, right) => left - right)) {
    const last = busy.at(-1);
    if (last !== undefined && ms - last.untilMs < idleMs) last.untilMs = ms;
    else busy.push({ fromMs: ms, untilMs: ms });
  }
  return busy.map((one) => {
    const aroundMs = Math.min(idleMs / 2, Math.max(AROUND_LEAST_MS, (one.untilMs - one.fromMs) * AROUND_SHARE));
    return { fromMs: Math.max(fromMs, one.fromMs - aroundMs), untilMs: Math.min(untilMs, one.untilMs + aroundMs) };
  });
}

/** Where a moment is, as a share of the width. */
export function placeOf(ms: number, pieces: readonly Piece[]): number {
  const piece = pieces.find(({ untilMs }) => ms <= untilMs) ?? pieces.at(-1);
  if (piece === undefined) return 0;
  const part = (ms - piece.fromMs) / Math.max(1, piece.untilMs - piece.fromMs);
  return piece.from + Math.min(1, Math.max(0, part)) * (piece.until - piece.from);
}

/** Which moment is at a place. */
export function momentAt(place: number, pieces: readonly Piece[]): number {
  const piece = pieces.find(({ until }) => place <= until) ?? pieces.at(-1);
  if (piece === undefined) return 0;
  const part = (place - piece.from) / Math.max(Number.EPSILON, piece.until - piece.from);
  return Math.round(piece.fromMs + Math.min(1, Math.max(0, part)) * (piece.untilMs - piece.fromMs));
}

const STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200, 86_400, 604_800];

/** Whole seconds, minutes or hours within a time, about so many at most. */
export function roundMoments(fromMs: number, untilMs: number, most: number): number[] {
  const stepMs = 1_000 * (STEPS_S.find((step) => step * 1_000 * most >= untilMs - fromMs) ?? STEPS_S.at(-1)!);
  const moments: number[] = [];
  for (let ms = Math.ceil(fromMs / stepMs) * stepMs; ms < untilMs; ms += stepMs) moments.push(ms);
  return moments;
}
