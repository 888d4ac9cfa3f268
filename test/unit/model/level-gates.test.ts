import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../../src/model/version.ts";

/** A release runs its own level and the one below. A gate at any lower level is always open, and must be deleted. */

const ROOT = new URL("../../../", import.meta.url).pathname;
const READS_LEVEL = /\blevelOf(Rows|Snapshot)?\b|\bClusterFunctionalLevel\b/;
const LEVEL = String.raw`(?:\blevelOf\w*\([^()]*\)|\b[\w.]*[lL]evel\b)`;
const NUMBER = String.raw`([A-Z][A-Z_]+|\d+)\b`;
const GATE = new RegExp(String.raw`${LEVEL} ([<>]=?|[=!]==) ${NUMBER}|\b${NUMBER} ([<>]=?|[=!]==) ${LEVEL}`, "g");
const MIRRORED: Readonly<Record<string, string>> = { "<": ">", ">": "<", "<=": ">=", ">=": "<=" };

/** The comparisons in these sources that have the same result at `own` and at the level below. */
function settledGates(sources: ReadonlyMap<string, string>, own: number): string[] {
  const constantsIn = (text: string) =>
    [...text.matchAll(/\bconst ([A-Z][A-Z_]+)(?:: number)? = (\d+);/g)].map(
      ([, name, value]) => [name!, value!] as const,
    );
  const all = [...sources.values()].flatMap(constantsIn);
  return [...sources].flatMap(([path, text]) => {
    if (!READS_LEVEL.test(text)) return [];
    const constants = new Map([...all, ...constantsIn(text)]);
    return [...text.matchAll(GATE)].flatMap(([gate, after, right, left, before]) => {
      const name = (right ?? left)!;
      const operator = after ?? MIRRORED[before!] ?? before;
      // A cluster keeps the level with which it was founded.
      if (name === "FIRST_LEVEL") return [];
      const number = Number(constants.get(name) ?? name);
      const lowestOpen = operator === "<" || operator === ">=" ? own : own - 1;
      return number < lowestOpen ? `${path}: ${gate}` : [];
    });
  });
}

test("no source compares the functional level with one that this release cannot run", () => {
  const paths = globSync("src/**/*.{ts,tsx}", { cwd: ROOT });
  const sources = new Map(paths.map((path) => [path, readFileSync(ROOT + path, "utf8")]));
  assert.ok([...sources.values()].some((text) => READS_LEVEL.test(text)));
  assert.deepEqual(settledGates(sources, PROTOCOL_VERSION), []);
});

test("a gate is reported from the raise after its own", () => {
  for (const gate of [
    "if (levelOf(work.state) < NEW_LEVEL) refuse();",
    "const MIN = 8; const level = levelOf(state); return level >= MIN;",
    "return levelOf(state) > 7;",
    "return 8 <= properties.ClusterFunctionalLevel;",
    "return levelOf(state) === 7;",
  ]) {
    const sources = new Map(Object.entries({ "a.ts": "export const NEW_LEVEL = 8;", "b.ts": gate }));
    assert.deepEqual([settledGates(sources, 8).length, settledGates(sources, 9).length], [0, 1], gate);
  }
});
