import type { ReleasedMember } from "../../model/inputs.ts";

/** After this time, the takeover waits that it would cancel have expired. */
const REPORT_VALID_MS = 30_000;
const RELEASES_MAX = 256;

/**
 * Incarnations of other nodes whose release was received here but not yet seen in an entry. They are resent, because
 * there may be no view now.
 */
export class Releases {
  readonly #self: number;
  readonly #untilMs = new Map<string, { readonly released: ReleasedMember; readonly untilMs: number }>();
  /**
   * By node: the incarnation whose release an entry of this view has recorded. Its monitor broadcasts the release
   * several times.
   */
  readonly #seen = new Map<number, string>();

  /** @param self this node, which knows its own incarnations best */
  constructor(self: number) {
    this.#self = self;
  }

  /** @returns whether it has to be sent */
  add(released: ReleasedMember, nowMs: number): boolean {
    if (released.node === this.#self || this.#untilMs.size >= RELEASES_MAX) return false;
    if (this.#untilMs.has(keyOf(released)) || this.#seen.get(released.node) === keyOf(released)) return false;
    this.#untilMs.set(keyOf(released), { released, untilMs: nowMs + REPORT_VALID_MS });
    return true;
  }

  seen(released: ReleasedMember): void {
    this.#untilMs.delete(keyOf(released));
    this.#seen.set(released.node, keyOf(released));
  }

  /** Members of a new view may have missed the entry. */
  viewActive(): void {
    this.#seen.clear();
  }

  toReport(nowMs: number): ReleasedMember[] {
    for (const [key, { untilMs }] of this.#untilMs) if (nowMs > untilMs) this.#untilMs.delete(key);
    return [...this.#untilMs.values()].map(({ released }) => released);
  }
}

function keyOf({ node, incarnation, keepsMachines: keepsVms }: ReleasedMember): string {
  return `${node}.${incarnation}${keepsVms === true ? " without machines" : ""}`;
}
