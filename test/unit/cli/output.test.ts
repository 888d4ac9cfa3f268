import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCodes } from "../../../src/cli/exit-codes.ts";
import { table } from "../../../src/cli/output.ts";
import { ErrorCatalogue } from "../../../src/model/errors.ts";
import { duration } from "../../../src/model/text/durations.ts";

test("columns line up and the last one is not padded", () => {
  assert.equal(
    table(
      ["A", "B"],
      [
        ["one", "x"],
        ["three", "a long text"],
      ],
    ),
    "A      B\none    x\nthree  a long text",
  );
  assert.equal(table(["A", "B"], []), "A  B");
});

test("times are printed in the largest sensible unit", () => {
  const cases: readonly (readonly [number, string])[] = [
    [0, "0 ms"],
    [999, "999 ms"],
    [1_000, "1 s"],
    [75_000, "1 min 15 s"],
    [3_600_000, "1 h"],
    [-5, "0 ms"],
  ];
  for (const [ms, text] of cases) assert.equal(duration(ms), text);
});

test("every error has a documented exit code", () => {
  const reported = exitCodes().flatMap(({ errors }) => errors);
  assert.deepEqual([...reported].sort(), Object.keys(ErrorCatalogue).sort());
});
