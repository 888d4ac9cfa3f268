import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { after, test } from "node:test";
import { PREVIOUS, storedLog, unpack } from "../recorded/stored.ts";

/** packaging/debian/preinst on the files of a stopped node. test/lab/package-level.test.ts runs it under dpkg. */

const LOWEST = storedLog().genesis.level;
const folder = mkdtempSync(join(tmpdir(), "muster-preinst-"));
after(() => rmSync(folder, { recursive: true }));

/** @param levels by the name of a directory in nodes/. The node is n1 */
function stateWith(levels: Readonly<Record<string, number>>): string {
  const state = mkdtempSync(join(folder, "state-"));
  unpack(PREVIOUS, "n1.tar.gz", state);
  for (const [node, level] of Object.entries(levels)) {
    if (node !== "n1") cpSync(join(state, "nodes/n1"), join(state, "nodes", node), { recursive: true });
    using database = new DatabaseSync(join(state, "nodes", node, "database.sqlite"));
    database.exec(`UPDATE rows SET value = json_set(value, '$.level', ${level}) WHERE table_name = 'cluster'`);
  }
  return state;
}

function isRefused(state: string, environment: Readonly<Record<string, string>> = {}): boolean {
  const script = readFileSync(new URL("../../packaging/debian/preinst", import.meta.url), "utf8")
    .replace(/^state=.*/m, `state=${state}`)
    .replace(/^node=.*/m, `node=${process.execPath}`)
    .replace("@LOWEST_LEVEL@", String(LOWEST))
    .replaceAll("@FIRST_LEVEL@", "4");
  const env = { PATH: "/usr/bin:/bin", ...environment };
  const { status, stderr } = spawnSync("sh", ["-s", "upgrade"], { input: script, env, encoding: "utf8" });
  assert.match(stderr, status === 0 ? /^$/ : /is at functional level/);
  return status !== 0;
}

test("only the database of the node itself counts, and no copy beside it", () => {
  assert.equal(isRefused(stateWith({ n1: LOWEST - 1, "a-copy": LOWEST })), true);
  assert.equal(isRefused(stateWith({ n1: LOWEST, "a-copy": LOWEST - 1 })), false);
});

test("without a temporary directory the level is unknown, so the package installs", () => {
  assert.equal(isRefused(stateWith({ n1: LOWEST }), { TMPDIR: join(folder, "missing") }), false);
});
