import assert from "node:assert/strict";
import { test } from "node:test";
import { completions } from "../../../src/cli/commands/completion.ts";
import { createProgram } from "../../../src/cli/program.ts";

test("the tab key offers nouns, verbs, options, their values, properties and names", () => {
  const program = createProgram();
  const after = (...args: string[]): ReturnType<typeof completions> => completions(program, args);
  assert.ok(after("").words.includes("role"));
  assert.ok(!after("").words.includes("lease"), "what help does not show is not offered");
  assert.ok(after("role", "").words.includes("restart"));
  assert.deepEqual(after("role", "move", ""), { words: [], nouns: ["role"] });
  assert.deepEqual(after("role", "create", ""), { words: [], nouns: [] });
  assert.deepEqual(after("why", ""), { words: [], nouns: ["role", "resource", "node"] });
  assert.ok(after("role", "move", "web", "--").words.includes("--to"));
  assert.deepEqual(after("role", "move", "web", "--to", "").nouns, ["node"]);
  assert.deepEqual(after("alert", "set", "ops", "--to", "").nouns, []);
  assert.ok(after("alert", "set", "ops", "--level", "").words.includes("error"));
  assert.ok(after("events", "--level", "").words.includes("warning"));
  assert.ok(after("role", "set", "web", "").words.includes("Priority="));
  assert.ok(after("cluster", "set", "Det").words.includes("DetectionTime="));
  assert.ok(after("role", "set", "web", "Priority=").words.includes("Priority=high"));
  assert.deepEqual(after("completion", "").words, ["bash", "zsh", "fish"]);
});
