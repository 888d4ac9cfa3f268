import assert from "node:assert/strict";
import { test } from "node:test";
import { reasonOf } from "../../../src/monitor/limits.ts";

test("a reason has no advice about the options of Node.js", () => {
  const hint = "if the root CA is installed locally, try running Node.js with --use-system-ca";
  assert.equal(reasonOf(new Error(`self-signed certificate; ${hint}`)), "self-signed certificate");
});
