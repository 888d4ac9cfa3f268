import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Condition } from "../../../src/model/status/conditions.ts";
import { limitsOf } from "../../../src/monitor/processes/program-limits.ts";
import type { ProgramLimits } from "../../../src/monitor/processes/program-limits.ts";
import { defineResourceType, privateValuesOf } from "../../../src/monitor/resource-type.ts";
import { LimitWatch } from "../../../src/monitor/runtime/limit-watch.ts";
import { freeRoleMemoryBytes, roleMemoryBytes } from "../../../src/platform/role-slice.ts";
import { builtInTypes } from "../../../src/resources/index.ts";
import { limitLines } from "../../../src/resources/systemd/unit-settings.ts";
import { dataBeside, roleDataOf } from "../../../src/service/validation/role-data.ts";

const GIB = 1024 ** 3;

/** A watch on files like the kernel's, in a slice of 8 GiB whose memory has just run out. */
function watching(t: TestContext, files: Readonly<Record<string, string | number>>, limits: ProgramLimits = {}) {
  const sliceDirectory = mkdtempSync(join(tmpdir(), "muster-slice-"));
  t.after(() => rmSync(sliceDirectory, { recursive: true }));
  const directory = join(sliceDirectory, "role");
  mkdirSync(directory);
  const seen = { nowMs: 0, condition: null as Condition | null };
  const watch = new LimitWatch({
    resourceName: () => "web#2",
    limits,
    directories: () => [directory],
    onCondition: (condition) => (seen.condition = condition),
    log: () => undefined,
    sliceDirectory,
    nowMs: () => seen.nowMs,
  });
  const all = { "../memory.max": 8 * GIB, "../memory.events.local": "oom 1", "memory.max": "max", ...files };
  for (const [name, text] of Object.entries(all)) writeFileSync(join(directory, name), `${text}\n`);
  watch.check();
  return { watch, seen, sliceDirectory };
}

test("when memory runs out, the role that has most of it is named, and a victim is not blamed", (t) => {
  const culprit = watching(t, { "memory.events": "oom 0\noom_kill 0", "memory.stat": `anon ${6 * GIB}` });
  assert.match(culprit.seen.condition!.text, /^it took most of the 8G /);
  assert.equal(culprit.seen.condition!.command, "muster resource set web MemoryMax=4G");
  const victim = watching(t, { "memory.events": "oom 0\noom_kill 1", "memory.peak": GIB }, { memoryBytes: 2 * GIB });
  assert.match(victim.seen.condition!.text, /^the node ran out of memory/);
  assert.equal(victim.watch.causeOf({ reason: "" })!.property, null);
  assert.equal(watching(t, { "memory.stat": `anon ${GIB}` }).seen.condition, null);
});

test("an exit some seconds after the node ran out of memory is still attributed to that", (t) => {
  const { watch, seen } = watching(t, { "memory.events": "oom 0\noom_kill 1", "memory.peak": 6 * GIB });
  seen.nowMs = 15_000;
  assert.match(watch.causeOf({ reason: "exit code 1", isFinal: true })?.text ?? "", /^it took most of the 8G /);
});

test("the default limit of processes is reported for a while", (t) => {
  const files = { "pids.events": "max 3", "pids.max": 300 };
  const { watch, seen } = watching(t, { ...files, "pids.peak": 300 });
  assert.match(seen.condition!.text, /the default of TasksMax \(300\)/);
  seen.nowMs = 15_000;
  assert.ok(watch.causeOf({ reason: "LooksAlive failed" }), "several checks must fail before the resource does");
  assert.equal(watch.causeOf({ reason: "exit code 1", isFinal: true }), null, "an exit is noticed at once");
  seen.nowMs = 600_000;
  assert.equal(watch.causeOf({ reason: "" }), null);
  watch.check();
  assert.equal(seen.condition, null);
  assert.match(watching(t, { ...files, "pids.peak": 7 }).seen.condition!.text, /too many together/);
});

test("a type has the limits without declaring them, and its own property of that name is not a limit", () => {
  const own = { name: "MemoryMax", type: "number", default: 0, description: "" } as const;
  const custom = defineResourceType({ name: "Cache", privateProperties: [own], online() {} });
  const values = { MemoryMax: 5, TasksMax: 9 };
  assert.deepEqual(privateValuesOf(custom, values), { MemoryMax: 5 });
  assert.deepEqual(limitsOf([own], values), { tasks: 9 });
  for (const { name, privateProperties, isInfrastructure } of builtInTypes)
    assert.equal(
      privateProperties.some((one) => one.name === "TasksMax"),
      !isInfrastructure,
      name,
    );
});

test("a unit keeps its own limits where its resource sets none", () => {
  const defaults = { slice: "roles.slice", tasks: 300 };
  assert.deepEqual(limitLines({ CPUQuota: 50, TasksMax: 0 }, defaults, true), ["Slice=roles.slice", "CPUQuota=50%"]);
  assert.deepEqual(limitLines({}, defaults, false), ["Slice=roles.slice", "TasksMax=300"]);
  assert.deepEqual(limitLines({ TasksMax: 9 }, null, false), ["TasksMax=9"]);
});

test("the reserve leaves roles half of a small node, and nearly all of a large one", () => {
  assert.equal(roleMemoryBytes(1_024, GIB), GIB / 2);
  assert.equal(roleMemoryBytes(1_024, 100 * GIB), 99.25 * GIB);
});

test("the page cache of roles counts as free for the start of a guest", (t) => {
  const { sliceDirectory } = watching(t, { "../memory.stat": `anon ${5 * GIB}\nfile ${3 * GIB}` });
  assert.equal(freeRoleMemoryBytes(sliceDirectory), 3 * GIB);
  assert.equal(freeRoleMemoryBytes(join(sliceDirectory, "role")), Number.POSITIVE_INFINITY);
});

test("data are beside the state unless they are on a cluster disk or another file system", async () => {
  const path = join(tmpdir(), "not", "created");
  const data = roleDataOf([
    { group: "db", type: "PostgreSQL Server", privateProperties: { Directory: path } },
    { group: "web", type: "Physical Disk", privateProperties: { MountPoint: `${tmpdir()}/web` } },
    { group: "web", type: "Generic Application", privateProperties: { DataDirectory: `${tmpdir()}/web/data` } },
    { group: "cache", type: "Generic Service", privateProperties: { DataDirectory: "/dev/shm/cache" } },
  ]);
  assert.deepEqual(await dataBeside(tmpdir(), data), [{ role: "db", path }]);
});
