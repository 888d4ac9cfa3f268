import assert from "node:assert/strict";
import {
  closeSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { test } from "node:test";
import { describeResource } from "../../../src/core/index.ts";
import { tryLock } from "../../../src/monitor/processes/flock.ts";
import { lockPath } from "../../../src/monitor/processes/role-lock.ts";
import { outputPath } from "../../../src/monitor/runtime/role-output.ts";
import { clusterPaths } from "../../../src/service/directory/cluster-files.ts";
import { Housekeeping } from "../../../src/service/housekeeping.ts";
import { FacadeOfCore } from "../api/facade.ts";

test("large logs rotate, and old files of deleted resources are removed unless they are locked", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-housekeeping-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const facade = new FacadeOfCore();
  await facade.command({ verb: "group.create", name: "web" });
  await facade.command({
    verb: "resource.create",
    name: "p",
    group: "web",
    type: "Generic Application",
    privateProperties: { CommandLine: "p" },
  });
  const { id } = describeResource(facade.state(), "p");
  const create = (path: string, ageSeconds = 3_600, bytes = 1): string => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, Buffer.alloc(bytes));
    utimesSync(path, Date.now() / 1_000 - ageSeconds, Date.now() / 1_000 - ageSeconds);
    return path;
  };
  const log = create(clusterPaths.serviceLog(directory, "n1"), 0, 9 * 1024 * 1024);
  const held = create(lockPath(directory, "held"));
  const kept = [
    log,
    `${log}.1`,
    held,
    create(lockPath(directory, id)),
    create(outputPath(directory, id)),
    create(outputPath(directory, "new"), 0),
  ];
  const gone = [lockPath(directory, "gone"), outputPath(directory, "gone"), `${outputPath(directory, "gone")}.1`].map(
    (path) => create(path),
  );
  const descriptor = openSync(held, "r");
  context.after(() => closeSync(descriptor));
  assert.ok(tryLock(descriptor));
  const files = (): string[] => globSync("**/*.{log,lock,1}", { cwd: directory }).sort();
  const named = (paths: readonly string[]): string[] => paths.map((path) => relative(directory, path)).sort();

  await new Housekeeping(directory, "n1", () => null).reconcile({ progress: () => undefined });
  assert.deepEqual(files(), named([...kept, ...gone]), "without a view, no resource is known to be deleted");
  await new Housekeeping(directory, "n1", () => facade.state()).reconcile({ progress: () => undefined });
  assert.deepEqual(files(), named(kept));
  assert.deepEqual([statSync(log).size, statSync(`${log}.1`).size], [0, 9 * 1024 * 1024]);
});
