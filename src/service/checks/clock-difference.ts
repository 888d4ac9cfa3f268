import { CLOCK_DIFFERS_MS } from "../../model/findings.ts";
import type { NodeId } from "../../model/identifiers.ts";

/** Below it, clocks that differed agree again. */
const AGREES_MS = 2_000;
const SAMPLES = 3;

/**
 * How far this machine's clock is from those of the other nodes. Nothing is decided by it, but events are read by it
 * and certificates are valid by it.
 */
export class ClockDifference {
  readonly #samples = new Map<NodeId, readonly number[]>();
  #present = 0;
  #differs = false;

  /** @param theirMs the wall clock of a node when it sent a message @param ownMs this one's when it came */
  learn(node: NodeId, theirMs: number, ownMs: number): void {
    this.#samples.set(node, [...(this.#samples.get(node) ?? []), theirMs - ownMs].slice(-SAMPLES));
  }

  /** Only these are here. */
  follow(nodes: readonly NodeId[]): void {
    this.#present = nodes.length;
    for (const node of this.#samples.keys()) if (!nodes.includes(node)) this.#samples.delete(node);
  }

  /** How far it is behind the others, ms; negative = ahead; null = not so far that it matters, or not known. */
  behindMs(): number | null {
    const known = [...this.#samples.values()].filter((samples) => samples.length === SAMPLES);
    // The first one to be heard may be the one that is wrong.
    const behindMs = known.length * 2 > this.#present ? differenceOf(known) : null;
    this.#differs = behindMs !== null && Math.abs(behindMs) > (this.#differs ? AGREES_MS : CLOCK_DIFFERS_MS);
    return this.#differs ? behindMs : null;
  }
}

/**
 * The median over the nodes: of three clocks the one that is wrong knows it. A message that was late makes the other
 * clock look slow, never fast: so the largest sample of a node is the truest.
 *
 * @returns null = nothing is known
 */
export function differenceOf(samplesByNode: readonly (readonly number[])[]): number | null {
  const differences = samplesByNode.map((samples) => Math.max(...samples)).sort((left, right) => left - right);
  const upper = differences[differences.length >> 1];
  const lower = differences[(differences.length - 1) >> 1];
  if (upper === undefined || lower === undefined) return null;
  return Math.abs(lower) < Math.abs(upper) ? lower : upper;
}
