import assert from "node:assert/strict";
import { test } from "node:test";
import { bannedWordsIn } from "../../scripts/words/banned.ts";
import { passagesOf } from "../../scripts/words/prose.ts";

function found(file: string, text: string): string[] {
  return passagesOf(file, text).flatMap((passage) => bannedWordsIn(text, passage).map(({ word }) => word));
}

test("banned words are found in pages, comments, messages and markup", () => {
  assert.deepEqual(found("a.md", "The cluster is\nwell."), ["is well"]);
  assert.deepEqual(found("a.ts", "/** Mends the link. */\nlet link;"), ["Mends"]);
  assert.deepEqual(found("a.ts", "print(`The process ${id} has ended.`);"), ["ended"]);
  assert.deepEqual(found("a.tsx", "const line = <p>Nobody is connected.</p>;"), ["Nobody"]);
});

test("titles of tests are distinguished from their other strings", () => {
  const text =
    'describe("ended", () => test(`${n} says so`, (t) => t.test("a " + "room", () => /a/.test("is well"))));';
  const titles = passagesOf("a.test.ts", text).filter(({ kind }) => kind === "title");
  assert.deepEqual(
    titles.flatMap((title) => bannedWordsIn(text, title).map(({ word }) => word)),
    ["ended", "says", "room"],
  );
});

test("code and ordinary uses of the same words are allowed", () => {
  assert.deepEqual(found("a.md", "The user `nobody` reads to the end of a name that ends in a dot, as well."), []);
  assert.deepEqual(found("a.ts", 'const ended = kind === "ended";'), []);
});
