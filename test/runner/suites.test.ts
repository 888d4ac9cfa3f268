import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../scripts/testing/run-suite.ts";
import { SAFETY_SAMPLE, SAMPLES } from "../../scripts/testing/sample.ts";
import { SUITES } from "../../scripts/testing/suites.ts";
import type { Suite } from "../../scripts/testing/suites.ts";

const filesOf = ({ command }: Suite): string[] => command.filter((word) => word.endsWith(".test.ts"));

test("every test file belongs to exactly one suite of test:all", () => {
  assert.deepEqual(SUITES.flatMap(filesOf).sort(), globSync("test/**/*.test.ts", { cwd: ROOT }).sort());
});

test("CI runs every suite and file that the safety sample names", () => {
  for (const [name, sample] of Object.entries(SAMPLES)) {
    assert.ok(
      SUITES.some((suite) => suite.name === name),
      `there is no suite '${name}'`,
    );
    if (sample.files === undefined) continue;
    const files = filesOf(SAFETY_SAMPLE.find((suite) => suite.name === name)!);
    assert.deepEqual(files.map((file) => basename(file, ".test.ts")).sort(), sample.files.toSorted());
  }
});

test("no test takes its inputs from the clock or from an unseeded generator", () => {
  const unseeded = /Math\.random|Date\.now\(\) *%|from "fast-check"/;
  // Chaos and the soak are run by hand, and print their seeds.
  const exclude = ["test/chaos/**", "test/soak/**", "test/support/fast-check.ts", "test/runner/suites.test.ts"];
  const found = globSync(["test/**/*.ts", "scripts/testing/*.ts"], { cwd: ROOT, exclude }).filter((file) =>
    unseeded.test(readFileSync(join(ROOT, file), "utf8")),
  );
  assert.deepEqual(found, [], `use test/support/seed.ts or test/support/fast-check.ts in ${found.join(", ")}`);
});

test("no property is started without waiting for its result", () => {
  const found = globSync("test/**/*.ts", { cwd: ROOT }).filter((file) =>
    /(?<!await|return|=>|\s)\s+fc\.assert\(/.test(readFileSync(join(ROOT, file), "utf8")),
  );
  assert.deepEqual(found, [], `write "await fc.assert" in ${found.join(", ")}`);
});
