import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { users } from "./shared-helper.ts";

/** Its hook, its environment and its helper must not reach the next file. run-suite.test.ts starts it. */
process.env["CHANGED"] = "1";
users.push("changes-process");
beforeEach(({ name }) => assert.notEqual(name, "finds a clean process"));
test("resets the exit code", () => void (process.exitCode = 0));
test("is skipped", { skip: "needs root" }, () => {});
