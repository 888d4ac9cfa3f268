import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { attempt } from "../../scripts/testing/attempts.ts";
import type { Result } from "../../scripts/testing/attempts.ts";
import { summarize } from "../../scripts/testing/summary.ts";
import { RUNS } from "../models/runs.ts";
import type { Run } from "../models/runs.ts";

function run(args: readonly string[], environment: Record<string, string> = {}): Promise<Result> {
  const options = { environment, signal: new AbortController().signal, print() {} };
  return attempt({ name: "some", covers: "", command: ["node", ...args] }, options);
}

/** Checks a model with stand-ins for Spin and the compiler. @param verdict what the search prints */
async function checkModel({ name }: Run, verdict: string): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), "muster-violations-"));
  try {
    const scripts = { spin: "", cc: `cp ${directory}/search pan`, search: `echo '${verdict}'` };
    for (const [program, script] of Object.entries(scripts))
      writeFileSync(join(directory, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    return await run(["test/models/check.ts", "--all", name], { PATH: `${directory}:${process.env["PATH"]}` });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

describe("violations in simulations", () => {
  const broken = ["--import", "./test/runner/broken-checker.ts", "test/simulation/main.ts", "--kind", "log"];

  for (const seeds of ["--seed 7", "--from 7 --seeds 1 --jobs 1"])
    test(`a failed seed of a cluster is in the summary (${seeds})`, async () => {
      const { text } = summarize([await run([...broken, ...seeds.split(" ")])], true);
      assert.match(text, /\(never retried\):\n {2}some: simulation: log, seed 7: n1 and n2 serve web\n0 passed/);
    });

  test("a failed seed of the lease or of load balancing is one", async () => {
    const { violations } = await run(["test/runner/simulates.ts", "--seeds", "3"]);
    assert.deepEqual(violations, ["simulation: toy, seed 2: n1 and n2 serve web"]);
  });

  test("a deliberate bug is not one", async () => {
    const searched = await run(["test/runner/simulates.ts", "--seeds", "1", "--bugs", "1"]);
    assert.deepEqual([searched.outcome, searched.violations], ["passed", []]);
    const chosen = await run(["test/runner/simulates.ts", "--seeds", "1", "--bug", "careless"]);
    assert.deepEqual([chosen.outcome, chosen.violations], ["failed", []]);
  });
});

describe("violations in models", () => {
  const VIOLATED = "pan:1: assertion violated (owners<2)\nerrors: 1";
  // The command selects runs by the beginning of their names.
  const single = RUNS.filter((one) => RUNS.every((other) => other === one || !other.name.startsWith(one.name)));
  const sound = single.find(({ bug }) => bug === undefined)!;
  const faulty = single.find(({ bug }) => bug !== undefined)!;

  test("a counterexample is one", async () => {
    const { violations } = await checkModel(sound, VIOLATED);
    assert.deepEqual(violations, [`model: ${sound.name}: assertion violated (owners<2)`]);
  });

  test("a deliberate bug is not one", async () => {
    const { outcome, violations } = await checkModel(faulty, VIOLATED);
    assert.deepEqual([outcome, violations], ["passed", []]);
  });

  test("a search that was cut short fails without one", async () => {
    const { outcome, violations } = await checkModel(sound, "out of memory\nerrors: 0");
    assert.deepEqual([outcome, violations], ["failed", []]);
  });
});
