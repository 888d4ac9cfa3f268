import assert from "node:assert/strict";
import { test } from "node:test";
import { users } from "./shared-helper.ts";

/** run-suite.test.ts starts it after changes-process.ts. */
test("finds a clean process", () => assert.deepEqual([process.env["CHANGED"], users], [undefined, []]));
