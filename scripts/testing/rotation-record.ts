import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { recordedReleases } from "../releases.ts";
import { changedFiles, covers, isInHistory } from "./changed.ts";
import { PARTS } from "./rotation.ts";
import type { Part, Pass } from "./rotation.ts";
import { ROOT } from "./run-suite.ts";
import { QUICK } from "./suites.ts";

/** The file with the last pass of each part, and what has changed since. It is committed, so all clones share turns. */

export const RECORD = "test/rotation.tsv";

/** The oldest first. */
export function readPasses(root = ROOT): Pass[] {
  const rows = readFileSync(join(root, RECORD), "utf8").split("\n").slice(1).filter(Boolean);
  return rows.map((row) => {
    const [commit = "", seconds = "", name = ""] = row.split("\t");
    return { name, seconds: Number(seconds), commit };
  });
}

/** Moves the part to the end of the queue, and drops those that no longer exist. */
export function recordPass(pass: Pass, root = ROOT): void {
  const others = readPasses(root).filter(({ name }) => name !== pass.name && PARTS.some((part) => part.name === name));
  const rows = [...others, pass].map(({ commit, seconds, name }) => `${commit}\t${Math.ceil(seconds)}\t${name}\n`);
  writeFileSync(join(root, RECORD), `commit\tseconds\tpart\n${rows.join("")}`);
}

/**
 * The slow parts that cover a file which has changed since their last pass, each with those files. All tests pass at a
 * release, so a part without a pass is compared with the last one. If the clone lacks that too, all sources count.
 */
export function dueParts(passes: readonly Pass[], root = ROOT): Map<Part, readonly string[]> {
  // A commit that was rebased away exists only in the clone of its author, so it must not count there either.
  const since = (commit: string): string[] | undefined =>
    isInHistory(commit, root) ? changedFiles(commit, root) : undefined;
  const changes = new Map([...new Set(passes.map(({ commit }) => commit))].map((commit) => [commit, since(commit)]));
  const sinceRelease = since(recordedReleases(root).at(-1)!.commit) ?? globSync("src/**/*.*", { cwd: root });
  const due = new Map<Part, readonly string[]>();
  for (const part of PARTS.filter(({ suite }) => !QUICK.includes(suite))) {
    const pass = passes.find(({ name }) => name === part.name);
    const files = ((pass && changes.get(pass.commit)) ?? sinceRelease).filter((file) => covers(part.suite, file));
    if (files.length > 0) due.set(part, files);
  }
  return due;
}

/** How far the rotation has got. */
export function progressText(root = ROOT): string {
  const passes = readPasses(root);
  const passed = PARTS.filter(({ name }) => passes.some((pass) => pass.name === name));
  return (
    `The rotation has ${PARTS.length} parts. ${passed.length} have a recorded pass, and ` +
    `${dueParts(passes, root).size} are due for a change. To continue: npm run test:rotation\n`
  );
}
