import { readDuration } from "../../../model/text/durations.ts";
import { childrenNamed } from "../ledger.ts";
import type { Ledger, SourceElement } from "../ledger.ts";

/** Pacemaker's values, and its sets of names and values. */

export const INFINITY = 1_000_000;

export function idOf({ attributes }: SourceElement): string {
  return attributes.get("id") ?? "";
}

/** @returns null if it is no score */
export function scoreOf(text = ""): number | null {
  if (/^[+-]?INFINITY$/i.test(text)) return text.startsWith("-") ? -INFINITY : INFINITY;
  return /^[+-]?\d+$/.test(text) ? Math.max(-INFINITY, Math.min(INFINITY, Number(text))) : null;
}

/** Minus infinity wins over everything, and infinity over every number. */
export function addScores(one: number, other: number): number {
  if (Math.min(one, other) === -INFINITY) return -INFINITY;
  return Math.max(one, other) === INFINITY ? INFINITY : Math.max(-INFINITY, Math.min(INFINITY, one + other));
}

/** @returns null if it is neither */
export function booleanOf(text = ""): boolean | null {
  if (/^(true|yes|y|on|1)$/i.test(text)) return true;
  return /^(false|no|n|off|0)$/i.test(text) ? false : null;
}

/** A bare number is seconds. @returns milliseconds; null if it is no duration */
export function durationOf(text = ""): number | null {
  const iso = /^PT((?:\d+[HMS]){1,3})$/.exec(text)?.[1];
  if (iso !== undefined) return readDuration(iso);
  const [, number, unit = "s"] = /^(\d{1,9}) ?(?:(ms|s|m|h)(?:ec|in|r)?)?$/i.exec(text.trim()) ?? [];
  return number === undefined ? null : readDuration(number + unit);
}

/** Whether a set of pairs applies always, and has its content in itself. */
export function isPlainSet({ attributes, children }: SourceElement): boolean {
  return !attributes.has("id-ref") && children.every(({ name }) => name !== "rule");
}

type SetName = "instance_attributes" | "meta_attributes" | "cluster_property_set";

/** Defaults and templates are asked once for each resource. */
const PAIRS = new WeakMap<SourceElement, Map<SetName, ReadonlyMap<string, SourceElement>>>();

/** The first pair of each name, from the set with the highest score. */
function pairsOf(owner: SourceElement, kind: SetName): ReadonlyMap<string, SourceElement> {
  return PAIRS.getOrInsertComputed(owner, () => new Map()).getOrInsertComputed(kind, () => {
    const rank = (set: SourceElement): number =>
      idOf(set) === "cib-bootstrap-options" ? INFINITY + 1 : (scoreOf(set.attributes.get("score")) ?? 0);
    const sets = childrenNamed(owner, kind).filter(isPlainSet);
    const pairs = new Map<string, SourceElement>();
    for (const pair of sets.toSorted((one, other) => rank(other) - rank(one)).flatMap(({ children }) => children)) {
      const name = pair.attributes.get("name");
      if (pair.name === "nvpair" && name !== undefined && pair.attributes.has("value")) pairs.getOrInsert(name, pair);
    }
    return pairs;
  });
}

/** The values that apply to one object. */
export class Settings {
  readonly #ledger: Ledger;
  readonly #levels: readonly ReadonlyMap<string, SourceElement>[];

  /** @param owners the object, and then those that it inherits from */
  constructor(ledger: Ledger, kind: SetName, owners: readonly (SourceElement | undefined)[]) {
    this.#ledger = ledger;
    this.#levels = owners.filter((owner) => owner !== undefined).map((owner) => pairsOf(owner, kind));
  }

  /** Overridden pairs count too. */
  get size(): number {
    return this.#levels.reduce((sum, level) => sum + level.size, 0);
  }

  get names(): string[] {
    return [...new Set(this.#levels.flatMap((level) => [...level.keys()]))];
  }

  /** Reads a value without consuming it. */
  peek(name: string): string | undefined {
    return this.#pairs(name)[0]?.attributes.get("value");
  }

  /** Only for a value that is translated whatever it is, or whose whole object is declined otherwise. */
  take(name: string): string | undefined {
    this.translate(name, () => undefined);
    return this.peek(name);
  }

  /** @param translate is not called without a value, and returns why it has not translated one */
  translate(name: string, translate: (value: string) => string | undefined): void {
    const pairs = this.#pairs(name);
    if (pairs.length === 0) return;
    const reason = translate(pairs[0]!.attributes.get("value")!);
    if (reason !== undefined) this.#ledger.decline(pairs[0]!, reason);
    else for (const pair of pairs) this.#ledger.consume(pair, "name", "value");
  }

  /** Consumes a pair if it states what Muster does anyway. */
  expect(name: string, usual: boolean | number): void {
    const value = this.peek(name);
    if ((typeof usual === "boolean" ? booleanOf(value) : scoreOf(value)) === usual) this.take(name);
  }

  #pairs(name: string): SourceElement[] {
    return this.#levels.flatMap((level) => level.get(name) ?? []);
  }
}
