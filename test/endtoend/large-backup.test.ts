import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import type { ClusterBackup } from "../../src/model/cluster-backup.ts";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";

const sandbox = new Sandbox("127.0.93.1");
const options = ["--address", "127.0.93.1", "--port", "18931", "--nodes", "1"];
const started = Launcher.start(sandbox, { directory: sandbox.path("cluster"), options });
after(() => sandbox.dispose());

const read = (file: string): ClusterBackup => JSON.parse(readFileSync(file, "utf8")) as ClusterBackup;

/** A backup of the cluster with these values in its database. */
async function backupWith(name: string, values: readonly (readonly [key: string, value: string])[]): Promise<string> {
  const file = sandbox.path(name);
  await (await started).json("cluster", "backup", file);
  const database = Object.fromEntries(values.map(([key, value]) => [key, { type: "string", value }]));
  writeFileSync(file, JSON.stringify({ ...read(file), database }));
  return file;
}

const many = (count: number, value: string) => Array.from({ length: count }, (_, at) => [`k/${at}`, value] as const);

for (const [what, values] of Object.entries({
  "values of three bytes a character": many(4, "€".repeat(16_000)),
  "keys that every object inherits": [["constructor", "a"] as const, ["toString", "b"] as const],
  "24 MB": many(1_500, "x".repeat(16_000)),
}))
  test(`a backup with ${what} is restored whole`, async () => {
    const launcher = await started;
    const file = await backupWith("given.json", values);
    const { exitCode, stderr } = await launcher.muster("cluster", "restore", file, "--delete");
    assert.equal(exitCode, 0, stderr.slice(-1_000));
    await launcher.json("cluster", "backup", sandbox.path("again.json"));
    assert.deepEqual(read(sandbox.path("again.json")).database, read(file).database);
  });

test("a file that is too large is refused with its limit, and does not look like a stopped service", async () => {
  const file = await backupWith("huge.json", many(9_000, "x".repeat(16_000)));
  const { exitCode, stderr } = await (await started).muster("cluster", "restore", file, "--dry-run");
  assert.match(stderr, /huge\.json: .* limited to 128 MiB/);
  assert.notEqual(exitCode, 0);
});
