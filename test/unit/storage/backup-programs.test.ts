import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { getPriority, setPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Hooks } from "../../../src/drivers/backups/hooks.ts";
import { asBackgroundWork, ProgramFailure, run } from "../../../src/drivers/backups/programs.ts";
import { spacesBeside } from "../../../src/drivers/backups/set-aside.ts";
import { notDeleted } from "../../../src/drivers/backups/unread-files.ts";
import { PREFERRED } from "../../../src/platform/priority.ts";
import { runProgram } from "../../../src/platform/run.ts";
import { PATIENCE_MS } from "../../support/patience.ts";

test("restic's retries are left out of a failure, unless they are all that is known", () => {
  const retry = "Load(<config/0000000000>, 0, 0) returned error, retrying after 7.6s: connection refused\n";
  const messageOf = (errors: string): string => new ProgramFailure("restic", 1, errors).message;
  assert.equal(messageOf(`${retry}${retry}Fatal: no config\n`), "restic failed: Fatal: no config");
  assert.match(messageOf(retry), /connection refused/);
});

test("backups, their hooks and bulk copies do not inherit the raised priority of the service", async (t) => {
  const before = getPriority();
  try {
    setPriority(PREFERRED);
  } catch {
    return t.skip("this process may not raise its priority");
  }
  t.after(() => setPriority(before));
  assert.equal(await asBackgroundWork(() => run({ command: ["nice"] }, t.signal)), "10\n");
  assert.equal(await run({ command: ["nice"] }, t.signal), "0\n", "a restore is not background work");
  const hooks = new Hooks({ before: "nice; exit 1", after: "" }, {});
  await assert.rejects(hooks.before(t.signal), /exited with 1: 10$/).finally(() => hooks.after());
  const copy = await runProgram("sh", ["-c", "read _; nice"], PATIENCE_MS, { input: "\n", isBulk: true });
  assert.equal(copy.output, "0\n");
});

test("a file that restic could not read is excused only if it was deleted or created during the backup", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-deleted-"));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "file"), "");
  symlinkSync("loop", join(directory, "loop"));
  const bornMs = Math.floor(statSync(join(directory, "file")).birthtimeMs);
  const first = async (sinceMs: number, ...files: string[]) =>
    (await notDeleted(files, directory, sinceMs, () => t.signal))[0] ?? null;
  assert.equal(await first(bornMs + 1_000, "gone", "file"), "file");
  assert.equal(await first(bornMs - 1_000, "gone", "gone/file", "file"), null);
  assert.equal(await first(0, "loop/file"), "loop/file", "another error");
  assert.equal(await first(0, "gone\uFFFD"), "gone\uFFFD");
});

test("former data whose directory was moved away have no figures, and their watcher does not fail", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-former-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const replacements = [{ kind: "files", part: 0, directory, kept: [] }] as const;
  assert.equal((await spacesBeside(replacements, t.signal)).length, 1);
  rmSync(directory, { recursive: true });
  assert.deepEqual(await spacesBeside(replacements, t.signal), []);
});
