/** The heartbeats that a role without an address records, and their invariants. */

export interface Heartbeat {
  /** Names one process. */
  readonly copyId: string;
  readonly node: string;
  readonly generation: number;
  /** Milliseconds of CLOCK_MONOTONIC. */
  readonly atMs: number;
}

interface Copy {
  readonly copyId: string;
  readonly generation: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** A last line without its end is one that is being written. */
export function parseHeartbeats(text: string): Heartbeat[] {
  return text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Heartbeat);
}

/**
 * No two processes at a time, and who begins later has no smaller generation.
 *
 * @returns sentences; empty = all is healthy
 */
export function checkHeartbeats(heartbeats: readonly Heartbeat[]): string[] {
  const problems: string[] = [];
  let latest: Copy | null = null;
  for (const copy of livesOf(heartbeats)) {
    if (latest !== null && copy.fromMs <= latest.toMs)
      problems.push(
        `${latest.copyId} (generation ${latest.generation}) still ran ${(latest.toMs - copy.fromMs).toFixed(1)} ` +
          `ms after ${copy.copyId} (generation ${copy.generation}) had begun`,
      );
    if (latest !== null && copy.generation < latest.generation)
      problems.push(
        `${copy.copyId} began with generation ${copy.generation} after ${latest.copyId} with generation ` +
          `${latest.generation}`,
      );
    if (latest === null || copy.toMs > latest.toMs) latest = copy;
  }
  return problems;
}

/** In the order in which they began. */
function livesOf(heartbeats: readonly Heartbeat[]): Copy[] {
  const lives = new Map<string, Copy>();
  for (const { copyId, generation, atMs } of heartbeats) {
    const known = lives.get(copyId);
    lives.set(copyId, {
      copyId,
      generation,
      fromMs: Math.min(known?.fromMs ?? atMs, atMs),
      toMs: Math.max(known?.toMs ?? atMs, atMs),
    });
  }
  return [...lives.values()].sort((a, b) => a.fromMs - b.fromMs);
}
