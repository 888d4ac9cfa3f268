import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { hasEnded } from "../../scripts/testing/leftovers.ts";
import { ONE_PROCESS, Progress, ROOT, runSuite } from "../../scripts/testing/run-suite.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";

const STILL_SECONDS_MAX = 600;
const nodeTest = (name: string): string[] => [
  "node",
  "--disable-warning=ExperimentalWarning",
  "--test",
  `test/runner/${name}.ts`,
];

describe("a suite", { concurrency: true }, () => {
  test(
    "that hangs is killed, names the test that was running, and leaves nothing",
    { skip: CANNOT },
    async (context) => {
      const directory = mkdtempSync(join(tmpdir(), "muster-runner-"));
      context.after(() => rmSync(directory, { recursive: true, force: true }));
      const file = join(directory, "made");
      const interrupted = new AbortController();
      context.after(() => interrupted.abort());
      const running = runSuite({
        command: nodeTest("hangs"),
        environment: { HANGS_FILE: file },
        stillSecondsMax: STILL_SECONDS_MAX,
        signal: interrupted.signal,
      });
      const { namespace, processId } = await until("it hangs", () =>
        existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as { namespace: string; processId: number }) : null,
      );
      assert.ok(existsSync(`/run/netns/${namespace}`));
      assert.ok(!hasEnded(processId));
      interrupted.abort();
      const { hasPassed, output } = await running;
      assert.equal(hasPassed, false);
      assert.match(output, /test\/runner\/hangs\.ts › hangs › with a namespace and a process\n/);
      assert.doesNotMatch(output, /› finishes at once/);
      assert.ok(!existsSync(`/run/netns/${namespace}`));
      assert.ok(hasEnded(processId));
    },
  );

  test("that only computes is killed at its limit of processor time", async () => {
    const { hasPassed, output } = await runSuite({
      command: nodeTest("computes"),
      stillSecondsMax: STILL_SECONDS_MAX,
      processorSecondsMax: 2,
    });
    assert.equal(hasPassed, false);
    assert.match(output, /it may take 2 s of processor time\. Running then:\n {2}\S+computes\.ts/);
  });

  test("that fails names the tests that failed", async () => {
    const { hasPassed, failedTests } = await runSuite({
      command: [...nodeTest("fails"), "test/runner/passes.ts"],
      stillSecondsMax: STILL_SECONDS_MAX,
    });
    assert.equal(hasPassed, false);
    assert.deepEqual(failedTests, [{ file: join(ROOT, "test/runner/fails.ts"), name: "fails", message: "Failed" }]);
  });

  test("that passes and leaves a process has failed", async () => {
    const { hasPassed, output } = await runSuite({
      command: nodeTest("leaves"),
      stillSecondsMax: STILL_SECONDS_MAX,
      graceSeconds: 0,
    });
    assert.equal(hasPassed, false);
    assert.match(output, /It left behind:\n {2}process \d+: sleep 100000\n/);
  });
});

describe("files that share a process", { concurrency: true }, () => {
  const pathOf = (name: string): string => `test/runner/${name}.ts`;
  const run = (...names: string[]) =>
    runSuite({
      command: ["node", ONE_PROCESS, ...names.map(pathOf)],
      stillSecondsMax: STILL_SECONDS_MAX,
      processorSecondsMax: 4,
    });

  test("have their own hooks, helpers and environment, and name their skipped tests", async () => {
    const { hasPassed, output, skippedTests } = await run("changes-process", "clean-process");
    assert.equal(hasPassed, true, output);
    assert.match(output, /✔ finds a clean process/);
    assert.deepEqual(skippedTests, [
      { file: join(ROOT, pathOf("changes-process")), name: "is skipped", reason: "needs root" },
    ]);
  });

  test("fail if one has failed or cannot be loaded, whatever the later ones do", async () => {
    const { hasPassed, failedTests } = await run("fails", "missing", "changes-process");
    assert.equal(hasPassed, false);
    assert.deepEqual(
      failedTests.map(({ name }) => name),
      ["fails", pathOf("missing")],
    );
  });

  test("fail if one exits, even with code 0", async () => {
    const { hasPassed, output } = await run("exits", "passes");
    assert.equal(hasPassed, false);
    assert.match(output, /exited during test\/runner\/exits\.ts/);
  });

  test("name the one that was running when they were killed", async () => {
    const { output } = await run("passes", "computes");
    assert.match(output, /Running then:\n {2}\S+computes\.ts/);
  });
});

test("a suite stands still when its progress is the same for too long, however long it takes in all", () => {
  const progress = new Progress(600, 0);
  const checks = [
    [500, 1, false],
    [1_000, 2, false],
    [1_600, 2, false],
    [1_601, 2, true],
  ] as const;
  for (const [nowMs, done, hasStopped] of checks)
    assert.equal(progress.hasStopped(done, nowMs), hasStopped, `${nowMs}`);
});
