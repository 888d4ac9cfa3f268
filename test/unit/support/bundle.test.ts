import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { clusterPaths, createCluster } from "../../../src/service/directory/cluster-files.ts";
import { receive } from "../../../src/support/bundle.ts";
import type { IndexedNode } from "../../../src/support/bundle.ts";
import { collect } from "../../../src/support/collector.ts";
import { PART_LENGTH_MAX } from "../../../src/support/parts.ts";
import type { Part } from "../../../src/support/parts.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));
const root = mkdtempSync(join(tmpdir(), "muster-bundle-"));
after(() => rmSync(root, { recursive: true, force: true }));

/** A node that has never run. */
function newNode() {
  const directory = mkdtempSync(join(root, "c"));
  const { clusterId } = createCluster(directory, "shop", ["n1"]);
  const order = { directory, node: "n1", clusterId, sinceMs: 0, roleOutput: false, dryRun: false };
  return { directory, order, log: clusterPaths.serviceLog(directory, "n1") };
}

function muster(directory: string, ...words: string[]): Promise<{ code: unknown; stdout: string; stderr: string }> {
  const line = ["--disable-warning=ExperimentalWarning", MUSTER, "support-bundle", "--directory", directory, ...words];
  return new Promise((resolve) => {
    execFile(process.execPath, line, (error, stdout, stderr) => resolve({ code: error?.code ?? 0, stdout, stderr }));
  });
}

test("a long log keeps its end, a file that hangs fails alone, and an unreadable database is reported", async () => {
  const { directory, order, log } = newNode();
  writeFileSync(`${log}.1`, `first\n${"old line\n".repeat(PART_LENGTH_MAX / 8)}`);
  writeFileSync(log, `last ${readFileSync(clusterPaths.token(directory), "utf8")}\n`);
  // Opening a pipe without a writer hangs as a dead disk does.
  execFileSync("mkfifo", [clusterPaths.members(directory)]);
  const parts = new Map<string, Part>();
  await collect(order, (part) => parts.set(part.name, part), 4_000);
  closeSync(openSync(clusterPaths.members(directory), "w"));
  const { status, text = "" } = parts.get("service.log")!;
  assert.equal(status, "truncated");
  assert.ok(text.startsWith("old line\n") && text.endsWith("old line\nlast (set)\n"));
  assert.ok(text.length <= PART_LENGTH_MAX);
  assert.equal(parts.get("members.json")!.reason, "no answer within 4 s");
  assert.equal(parts.get("corosync.log")!.status, "absent");
  assert.equal(parts.get("cluster-show.json")!.status, "failed");
  assert.match(parts.get("redaction")!.reason!, /only by their form.*database\.sqlite/);
});

test("what a node sent before it failed is kept, and the rest is listed", async () => {
  const line = (name: string, status: string, text?: string): string => `${JSON.stringify({ name, status, text })}\n`;
  async function* lines(): AsyncGenerator<string> {
    yield* line("a", "planned") + line("b", "planned") + line("a", "collected", "text");
    yield line("../escape", "collected", "text");
  }
  const { parts, problem } = await receive("n1", lines(), join(root, "n1"), (error) => (error as Error).message);
  assert.match(problem!, /invalid name/);
  assert.deepEqual(parts, [
    { name: "a", status: "collected", bytes: 4 },
    { name: "b", status: "failed", bytes: 0, reason: problem },
  ]);
  assert.equal(readFileSync(join(root, "n1", "a"), "utf8"), "text");
  assert.ok(!existsSync(join(root, "escape")));
});

test("bad input and dry runs write nothing, and no file is replaced", async () => {
  const { directory, log } = newNode();
  const file = join(directory, "bundle.tar.gz");
  for (const option of ["--since", "--node", "--timeout"]) {
    const { code, stderr } = await muster(directory, file, option, "wrong");
    assert.equal(code, 2);
    assert.ok(stderr.includes(option), stderr);
  }
  assert.match((await muster(directory, file, "--dry-run")).stdout, /n1\/service\.log +planned/);
  assert.ok(!existsSync(file));
  writeFileSync(log, "mine");
  assert.match((await muster(directory, log)).stderr, /it exists/);
  assert.equal(readFileSync(log, "utf8"), "mine");
});

test("--timeout ends a collector that hangs, and the archive has the rest", async () => {
  const { directory, log } = newNode();
  execFileSync("mkfifo", [log]);
  const { code, stdout, stderr } = await muster(directory, join(directory, "b.tar.gz"), "--timeout", "8s", "--json");
  assert.equal(code, 0, stderr);
  const { file, nodes } = JSON.parse(stdout) as { file: string; nodes: IndexedNode[] };
  assert.match(nodes[0]!.parts.find(({ name }) => name === "service.log")!.reason!, /--timeout/);
  assert.match(execFileSync("tar", ["-tzf", file], { encoding: "utf8" }), /n1\/versions\.json/);
});
