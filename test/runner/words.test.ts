import assert from "node:assert/strict";
import { test } from "node:test";
import { bannedWordsIn } from "../../scripts/words/banned.ts";
import { bannedInName } from "../../scripts/words/names.ts";
import { passagesOf } from "../../scripts/words/prose.ts";

function found(file: string, text: string): string[] {
  return passagesOf(file, text).flatMap((passage) => bannedWordsIn(file, text, passage).map(({ word }) => word));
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
    titles.flatMap((title) => bannedWordsIn("a.test.ts", text, title).map(({ word }) => word)),
    ["ended", "says", "room"],
  );
});

test("code and ordinary uses of the same words are allowed", () => {
  assert.deepEqual(found("a.md", "The user `nobody` reads to the end of a name that ends in a dot, as well."), []);
  assert.deepEqual(found("a.ts", 'const ended = kind === "ended";'), []);
});

test("banned words are found in identifiers of every case style", () => {
  assert.deepEqual(found("a.ts", "const LOOK_MS = machineOf(wish);"), ["look", "machine", "wish"]);
  assert.deepEqual(found("a.ts", "class Way { #told = 0; sayHello(words: string) {} }"), [
    "way",
    "told",
    "say",
    "words",
  ]);
  assert.deepEqual(found("a.tsx", 'const a = <Mark look="good" />;'), ["look"]);
});

test("established terms and longer words are allowed in identifiers", () => {
  assert.deepEqual(found("a.ts", "use(VirtualMachine, stateMachine, machineType, looksAlive, lookUp, NOBODY);"), []);
  assert.deepEqual(found("a.ts", "use(gateway, replay, lifecycle, passwords);"), []);
});

test("a stored name is allowed as a property, but not as a variable", () => {
  assert.deepEqual(found("a.ts", "const { machine: fingerprint } = { machine: node.machine };"), []);
  assert.deepEqual(found("a.ts", "const { machine } = node;"), ["machine"]);
  assert.deepEqual(found("a.ts", "use(nodes[machine]);"), ["machine"]);
});

test("an exemption applies to one word in its files", () => {
  assert.deepEqual(found("src/model/text/command-line.ts", "let words, said;"), ["said"]);
});

test("banned words are found in the names of files and folders", () => {
  const inPath = (path: string): string[] => bannedInName(path, path).map(({ word }) => word);
  assert.deepEqual(inPath("src/pages/machines/wishes.ts"), ["machines", "wishes"]);
  assert.deepEqual(inPath("src/resources/vms/state-machine.ts"), []);
});
