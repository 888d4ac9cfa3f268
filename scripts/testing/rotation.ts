import { BUILD, QUICK, SUITES } from "./suites.ts";
import type { Suite } from "./suites.ts";

/** All tests take hours, so they take turns. This decides which are next; rotation-record.ts has their last runs. */

/** What runs in one turn: a file of a slow suite, or a whole suite. */
export interface Part {
  /** The path of the file, or the name of the suite. */
  readonly name: string;
  /** With the command that runs only this part. */
  readonly suite: Suite;
}

/** The last time that a part passed. */
export interface Pass {
  readonly name: string;
  readonly seconds: number;
  readonly commit: string;
}

/** Assumed of a part that has never been timed. */
const UNKNOWN_SECONDS = 240;

const isFile = (word: string): boolean => word.endsWith(".test.ts");

/** Everything that `npm run test:all` runs. Every run builds, so that is no part. */
export const PARTS: readonly Part[] = SUITES.filter((suite) => suite !== BUILD).flatMap((suite) => {
  const files = QUICK.includes(suite) ? [] : suite.command.filter(isFile);
  if (files.length === 0) return [{ name: suite.name, suite }];
  const program = suite.command.filter((word) => !isFile(word));
  return files.map((name) => ({ name, suite: { ...suite, command: [...program, name] } }));
});

/**
 * Those that have never passed, and then the one whose pass is oldest.
 *
 * @param passes the oldest first
 */
export function inTurn(parts: readonly Part[], passes: readonly Pass[]): Part[] {
  const positions = new Map(passes.map(({ name }, position) => [name, position]));
  const fresh = parts.filter(({ name }) => !positions.has(name));
  const known = parts.filter(({ name }) => positions.has(name));
  return [
    ...alternating(fresh.filter(({ name }) => isFile(name))),
    // Whole simulations take up to an hour each.
    ...fresh.filter(({ name }) => !isFile(name)),
    ...known.toSorted((one, other) => positions.get(one.name)! - positions.get(other.name)!),
  ];
}

/**
 * What CI runs of the parts that a change concerns, within so many of their recorded seconds: first the test files that
 * were edited, and then one file of each suite after the other. A part that was never timed runs only if it was edited.
 */
export function chosenForCi(
  due: readonly Part[],
  isEdited: (part: Part) => boolean,
  passes: readonly Pass[],
  secondsMax: number,
): Part[] {
  const queue = inTurn(due, passes);
  const timed = queue.filter((part) => !isEdited(part) && passes.some(({ name }) => name === part.name));
  const chosen: Part[] = [];
  let left = secondsMax;
  for (const part of [...queue.filter(isEdited), ...alternating(timed)]) {
    const seconds = secondsOf(part, passes);
    if (seconds > left) continue;
    chosen.push(part);
    left -= seconds;
  }
  return chosen;
}

export function secondsOf({ name }: Part, passes: readonly Pass[]): number {
  return passes.find((pass) => pass.name === name)?.seconds ?? UNKNOWN_SECONDS;
}

/** The first part of each suite, then the second of each: so a short run sees many features. */
function alternating(parts: readonly Part[]): Part[] {
  return [...Map.groupBy(parts, ({ suite }) => suite.name).values()]
    .flatMap((own) => own.map((part, round) => ({ part, round })))
    .sort((one, other) => one.round - other.round)
    .map(({ part }) => part);
}
