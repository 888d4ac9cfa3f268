import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { checkSafety } from "../support/safety.ts";

/** Each attempt fails in the way that the next word of FAILURES names; attempts.test.ts starts it. */

const file = process.env["ATTEMPTS_FILE"]!;
appendFileSync(file, "x");
const failure = process.env["FAILURES"]!.split(",")[readFileSync(file, "utf8").length - 1];

const violate = (): void => checkSafety("two owners", () => assert.fail("n1 and n2\nserve web"));

describe("a cluster", () => {
  test("passes", () => {});
  test("is unreliable", () => {
    if (failure === "timeout" || failure === "both" || failure === "late") assert.fail("the machine was busy");
    if (failure === "violation") violate();
    if (failure === "caught" || failure === "masked") assert.throws(violate);
    if (failure === "masked") assert.fail("the machine was busy during the cleanup");
    if (failure === "other") assert.fail("the answer was wrong");
  });
  test("is not listed", () => {
    if (failure === "unlisted" || failure === "both") assert.fail("the machine was busy");
    if (failure === "late") setTimeout(() => assert.fail("a timer has failed"), 50);
  });
});
