import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const PROGRAM = `
  const { compileAhead } = await import("${new URL("../../../src/platform/compile-ahead.ts", import.meta.url)}");
  const load = (name) => import(\`data:text/javascript,export default function \${name}() {}\`);
  await compileAhead(() => load("loadedAhead"), []);
  // Bit 18 of V8's status of a function: it has no code yet.
  for (const name of ["loadedAhead", "loadedLater"])
    if (%GetOptimizationStatus((await load(name)).default) & (1 << 18)) console.log(name);`;

/** The functions that V8 would compile when they are called. */
function compiledLate(...options: string[]): string[] {
  const words = [...options, "--allow-natives-syntax", "--input-type=module", "--eval", PROGRAM];
  return execFileSync(process.execPath, words, { encoding: "utf8" }).trim().split("\n");
}

test("only what is loaded ahead is compiled ahead, and only in a process that keeps it", () => {
  assert.deepEqual(compiledLate("--no-flush-bytecode"), ["loadedLater"]);
  assert.deepEqual(compiledLate(), ["loadedAhead", "loadedLater"]);
});
