import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import type { TestEvent } from "node:test/reporters";

/** A node:test reporter that records the running tests in a file, so that they are known after a suite was killed. */

interface Note {
  readonly what: "begins" | "ends";
  readonly file: string;
  readonly name: string;
  readonly depth: number;
  /** Set only when a test finishes. */
  readonly hasFailed?: boolean;
  /** It failed by itself, not because a subtest did. */
  readonly isOwnFailure?: boolean;
  /** Of its error. */
  readonly message?: string;
  /** Why it was skipped. */
  readonly skip?: string;
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const { type, data } of events) {
    if (type !== "test:dequeue" && type !== "test:complete") continue;
    const what = type === "test:dequeue" ? "begins" : "ends";
    const { name, nesting: depth } = data;
    // one-process.ts makes a suite of each file, with the path as its name.
    const file = depth === 0 && /^\S+\.ts$/.test(name) ? resolve(name) : (data.file ?? "");
    const skipped = type === "test:complete" ? data.skip : undefined;
    const skip = skipped === true ? "no reason is given" : skipped || undefined;
    const hasFailed = type === "test:complete" && !data.details.passed;
    const error = hasFailed ? (data.details.error as Error & { failureType?: string }) : undefined;
    const isOwnFailure = hasFailed && error?.failureType !== "subtestsFailed";
    const message = error?.message;
    yield `${JSON.stringify({ what, file, name, depth, hasFailed, isOwnFailure, message, skip } satisfies Note)}\n`;
  }
}

/** Grows whenever a test begins or finishes. @returns null while there are none */
export function notesLength(path: string): number | null {
  return statSync(path, { throwIfNoEntry: false })?.size ?? null;
}

/** @returns a line for each file that had not finished: its name, and its running tests, outer ones first */
export function runningTests(path: string): readonly string[] {
  const running = new Map<string, string[]>();
  for (const { what, file, name, depth } of readNotes(path)) {
    const isFile = depth === 0 && file.endsWith(name);
    if (isFile && what === "begins") running.set(file, []);
    else if (isFile) running.delete(file);
    else if (what === "begins") running.get(file)?.push(name);
    else remove(running.get(file) ?? [], name);
  }
  return [...running].map(([file, names]) => [file, ...names].join(" › "));
}

interface NamedTest {
  /** An absolute path. */
  readonly file: string;
  readonly name: string;
}

export interface FailedTest extends NamedTest {
  readonly message: string;
}

/** @returns the tests that failed, without those that failed only because a subtest did */
export function failedTests(path: string): readonly FailedTest[] {
  const failed = readNotes(path).filter(({ hasFailed }) => hasFailed === true);
  const isCause = (note: Note): boolean =>
    note.isOwnFailure === true || !failed.some(({ file, isOwnFailure }) => file === note.file && isOwnFailure === true);
  return failed.filter(isCause).map(({ file, name, message = "" }) => ({ file, name, message }));
}

export interface SkippedTest extends NamedTest {
  readonly reason: string;
}

export function skippedTests(path: string): readonly SkippedTest[] {
  return readNotes(path).flatMap(({ file, name, skip }) => (skip === undefined ? [] : [{ file, name, reason: skip }]));
}

function remove(names: string[], name: string): void {
  const position = names.lastIndexOf(name);
  if (position >= 0) names.splice(position, 1);
}

function readNotes(path: string): readonly Note[] {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch {
    return []; // it has not got so far, or it is no suite of node:test
  }
  // The last line may be half written.
  return text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Note);
}
