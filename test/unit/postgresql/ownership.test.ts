import assert from "node:assert/strict";
import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Directory } from "../../../src/drivers/postgresql/directory.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";

const USER = { name: "postgres", userId: 4_321, groupId: 4_321, home: "/", shell: "/bin/sh" };

test("a member does not start with files of another user", { skip: process.getuid?.() !== 0 }, async (t) => {
  const path = mkdtempSync(join(tmpdir(), "muster-owner-"));
  t.after(() => rmSync(path, { recursive: true }));
  mkdirSync(join(path, "data"));
  writeFileSync(join(path, "member.json"), JSON.stringify({ role: "1", state: "rebuilding", id: "a", system: "" }));
  writeFileSync(join(path, "probe"), "");
  const context = { values: { Directory: path, DataId: "1", Version: 15 } } as unknown as ResourceContext;
  const directory = new Directory(context, USER);
  for (const wrong of ["", "data", "member.json", "probe"].map((name) => join(path, name))) {
    const message = `${wrong} belongs to root, and not to postgres. Run on that node: chown -R postgres: ${path}`;
    await assert.rejects(directory.open(), { message });
    chownSync(wrong, USER.userId, USER.groupId);
  }
  await directory.open();
});
