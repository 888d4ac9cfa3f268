import assert from "node:assert/strict";
import { test } from "node:test";
import { ProgramFailure } from "../../../src/backup/programs.ts";

test("restic's retries are left out of a failure, unless they are all that is known", () => {
  const retry = "Load(<config/0000000000>, 0, 0) returned error, retrying after 7.6s: connection refused\n";
  const messageOf = (errors: string): string => new ProgramFailure("restic", 1, errors).message;
  assert.equal(messageOf(`${retry}${retry}Fatal: no config\n`), "restic failed: Fatal: no config");
  assert.match(messageOf(retry), /connection refused/);
});
