import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { receive } from "../../../src/api/support/bundle.ts";
import { collect } from "../../../src/api/support/collector.ts";
import { linesOfNode } from "../../../src/api/support/nodes.ts";
import { PART_LENGTH_MAX } from "../../../src/api/support/parts.ts";
import type { Part } from "../../../src/api/support/parts.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { clusterPaths, createCluster, readCluster } from "../../../src/service/directory/cluster-files.ts";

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

test("the cache of restic is not collected", async () => {
  const { directory, order } = newNode();
  const cache = clusterPaths.resticCache(directory, "n1");
  mkdirSync(cache);
  writeFileSync(join(cache, "index"), "cached");
  const lines: string[] = [];
  await collect({ ...order, dryRun: true }, (part) => void lines.push(JSON.stringify(part)));
  assert.match(lines.join(), /service\.log/);
  assert.doesNotMatch(lines.join(), /restic-cache/);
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
  const muster = (...args: string[]) => run(["support-bundle", "--directory", directory, ...args], createProgram);
  for (const option of ["--since", "--node", "--timeout"])
    await assert.rejects(muster(file, option, "wrong"), new RegExp(option));
  const line = [MUSTER, "support-bundle", "--directory", directory, file, "--dry-run"];
  assert.match(String(execFileSync(process.execPath, line, { stdio: "pipe" })), /n1\/service\.log +planned/);
  assert.ok(!existsSync(file));
  writeFileSync(log, "mine");
  await assert.rejects(muster(log), /it exists/);
  assert.equal(readFileSync(log, "utf8"), "mine");
});

test("a collector that hangs can be given up, and what it sent is kept", async () => {
  const { directory, order, log } = newNode();
  execFileSync("mkfifo", [log]);
  const late = new AbortController();
  const place = join(directory, "parts");
  async function* lines(): AsyncGenerator<string> {
    for await (const chunk of linesOfNode(
      { directory, configuration: readCluster(directory)! },
      "n1",
      order,
      late.signal,
    )) {
      yield chunk;
      if (existsSync(join(place, "versions.json"))) late.abort(new Error("too late"));
    }
  }
  const { parts } = await receive("n1", lines(), place, (error) => (error as Error).message);
  assert.equal(parts.find(({ name }) => name === "service.log")!.reason, "too late");
  assert.equal(parts.find(({ name }) => name === "versions.json")!.status, "collected");
});
