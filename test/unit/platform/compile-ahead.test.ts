import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const PROGRAM = `
  const { compileAhead } = await import("${new URL("../../../src/platform/compile-ahead.ts", import.meta.url)}");
  const load = (name) => import(\`data:text/javascript,export default function \${name}() {}\`);
  await compileAhead(() => load("loadedAhead"), []);
  for (const name of ["loadedAhead", "loadedLater"]) (await load(name)).default();`;

/** The functions that V8 compiles when they are called. */
function compiledLate(...options: string[]): string[] {
  const words = [...options, "--trace-lazy", "--input-type=module", "--eval", PROGRAM];
  return [...new Set(execFileSync(process.execPath, words, { encoding: "utf8" }).match(/loaded(Ahead|Later)/g))];
}

test("only what is loaded ahead is compiled ahead, and only in a process that keeps it", () => {
  assert.deepEqual(compiledLate("--no-flush-bytecode"), ["loadedLater"]);
  assert.deepEqual(compiledLate(), ["loadedAhead", "loadedLater"]);
});
