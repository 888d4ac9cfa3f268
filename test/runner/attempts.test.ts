import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { attempt, retryIfAllowed } from "../../scripts/testing/attempts.ts";
import { ONE_PROCESS } from "../../scripts/testing/run-suite.ts";
import { summarize } from "../../scripts/testing/summary.ts";

const LISTED = [{ test: /fails-once\.ts › is unreliable$/, failure: /^the machine was busy/, cause: "it is planted" }];

/** Runs a suite as scripts/test.ts does. @param failures how each attempt fails: see fails-once.ts */
async function runWith(command: readonly string[], failures: readonly string[]) {
  const directory = mkdtempSync(join(tmpdir(), "muster-attempts-"));
  try {
    const file = join(directory, "attempts");
    const environment = { ATTEMPTS_FILE: file, FAILURES: failures.join(",") };
    const options = { environment, signal: new AbortController().signal, print() {} };
    const result = await retryIfAllowed(await attempt({ name: "some", covers: "", command }, options), options, LISTED);
    return { attempts: readFileSync(file, "utf8").length, ...summarize([result], true) };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const run = (...failures: string[]) =>
  runWith(["node", "--test", "test/runner/fails-once.ts", "test/runner/passes.ts"], failures);

test("labs that run side by side have no corosync with real-time priority", async () => {
  const settingOf = async (suite: object, concurrency: number): Promise<string> => {
    let output = "";
    const command = ["sh", "-c", 'echo "<$MUSTER_SHARED_PROCESSORS>"', `--test-concurrency=${concurrency}`];
    const environment = { MUSTER_SHARED_PROCESSORS: "" };
    const options = { environment, signal: new AbortController().signal, print: (text: string) => (output += text) };
    await attempt({ name: "some", covers: "", command, ...suite }, options);
    return /<(.*)>/.exec(output)![1]!;
  };
  const settings = await Promise.all([settingOf({}, 1), settingOf({}, 2), settingOf({ isPaired: true }, 1)]);
  assert.deepEqual(settings, ["", "1", "1"]);
});

const VIOLATION = /Safety violations \(never retried\):\n {2}some: two owners: n1 and n2 serve web\n/;

describe("second attempts", { concurrency: true }, () => {
  for (const failure of ["violation", "caught", "masked"])
    test(`a safety violation fails the run without one (${failure})`, async () => {
      const { attempts, text, hasPassed } = await run(failure);
      assert.deepEqual({ attempts, hasPassed }, { attempts: 1, hasPassed: false });
      assert.match(text, VIOLATION);
    });

  test("a listed test that passes at the second attempt is reported with its cause and its first failure", async () => {
    const { attempts, text, hasPassed } = await run("timeout");
    assert.deepEqual({ attempts, hasPassed }, { attempts: 2, hasPassed: true });
    assert.match(text, /The first failure:\n.*the machine was busy/s);
    assert.match(
      text,
      /second attempt:\n {2}some: test\/runner\/fails-once\.ts › is unreliable: it is planted\nSafety/,
    );
  });

  test("a violation at the second attempt fails the run", async () => {
    const { text, hasPassed } = await run("timeout", "caught");
    assert.equal(hasPassed, false);
    assert.match(text, VIOLATION);
  });

  test("there is no third attempt", async () => {
    const { attempts, hasPassed } = await run("timeout", "timeout");
    assert.deepEqual({ attempts, hasPassed }, { attempts: 2, hasPassed: false });
  });

  test("an exit of the shared process after a listed failure fails the run without one", async () => {
    const files = ["test/runner/fails-once.ts", "test/runner/exits.ts"];
    const { attempts, hasPassed } = await runWith(["node", ONE_PROCESS, ...files], ["timeout"]);
    assert.deepEqual({ attempts, hasPassed }, { attempts: 1, hasPassed: false });
  });

  for (const [failure, title] of Object.entries({
    unlisted: "a flaky test that is not listed",
    other: "another failure of a listed test",
    both: "an unlisted test beside a listed one",
    late: "an exception after the end of a test, beside a listed one,",
  }))
    test(`${title} fails the run without one`, async () => {
      const { attempts, hasPassed } = await run(failure);
      assert.deepEqual({ attempts, hasPassed }, { attempts: 1, hasPassed: false });
    });
});

describe("a quiet run", { concurrency: true }, () => {
  async function printedBy(file: string): Promise<string> {
    let printed = "";
    const print = (text: string): void => void (printed += text);
    const options = { environment: {}, signal: new AbortController().signal, print, isQuiet: true };
    const result = await attempt({ name: "some", covers: "", command: ["node", "--test", file] }, options);
    return printed + summarize([result], false, false).text;
  }

  test("prints the failures, and no passing titles", async () => {
    const printed = await printedBy("test/runner/fails.ts");
    assert.match(printed, /✖ fails/);
    assert.doesNotMatch(printed, /passes/);
  });

  test("names the tests that were left out, with the reason", async () => {
    const printed = await printedBy("test/runner/changes-process.ts");
    assert.match(printed, /^\nLeft out \(needs root\):\n {2}test\/runner\/changes-process\.ts › is skipped\n/);
  });
});
