import assert from "node:assert/strict";
import { test } from "node:test";
import { userWith } from "../../../src/core/index.ts";
import { Driver } from "./driver.ts";

test("a caller with a token is the user of that token, whatever the login name is", () => {
  const driver = Driver.started(1);
  driver.do({ verb: "user.create", name: "ada", access: "Read", login: "ada" });
  driver.do({ verb: "user.create", name: "robot", access: "Full" });
  const tokenHash = "a".repeat(64);
  driver.do({ verb: "user.token", user: "robot", hash: tokenHash, untilWallMs: 1_000 });
  const nameOf = (nowMs: number): string | undefined =>
    userWith(driver.state, { tokenHash, login: "ada" }, nowMs)?.name;
  assert.deepEqual([nameOf(999), nameOf(1_000)], ["robot", "ada"]);
  assert.equal(userWith(driver.state, {}, 0), null);
});
