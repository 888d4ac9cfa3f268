import assert from "node:assert/strict";
import { test } from "node:test";
import { explainCopyFailure } from "../../../src/drivers/postgresql/directory.ts";

test("a copy that fails on the remains of a tablespace names the command that clears the way", () => {
  const notEmpty = (path: string): string => `pg_basebackup: error: directory "${path}" exists but is not empty`;
  assert.match(
    explainCopyFailure(notEmpty("/srv/my ts"), "/db/data.new"),
    /no other server.*mkdir '\/srv\/my ts.old' && mv '\/srv\/my ts'\/\* '\/srv\/my ts.old'/,
  );
  for (const text of [notEmpty("/db/data.new"), "no space left"])
    assert.equal(explainCopyFailure(text, "/db/data.new"), text);
});
