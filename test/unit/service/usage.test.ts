import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import type { UsageSample } from "../../../src/model/usage.ts";
import { roleMark } from "../../../src/monitor/processes/token.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { readProcess } from "../../../src/platform/process-table.ts";
import { runInSlices } from "../../../src/platform/slices.ts";
import type { UsageAnswer } from "../../../src/service/peers/payloads.ts";
import type { Rpc } from "../../../src/service/peers/rpc.ts";
import { growthOf } from "../../../src/service/usage/counters.ts";
import type { Counter } from "../../../src/service/usage/counters.ts";
import { Meter } from "../../../src/service/usage/meter.ts";
import { groupByOwner } from "../../../src/service/usage/processes.ts";
import { readResource } from "../../../src/service/usage/resource-reading.ts";
import { Ring, Rings, STEPS_KEPT } from "../../../src/service/usage/ring.ts";
import { Spaces, totalOf } from "../../../src/service/usage/spaces.ts";
import { UsageOfNodes } from "../../../src/service/usage/usage-of-nodes.ts";

const NOW = 120_000_000;
const figures = { processors: 0.1, memoryBytes: 2 ** 40, diskUsedBytes: null, diskBytesPerS: 0 };

describe("rings", () => {
  const stepsOf = (ring: Ring, last: number): number[] => ring.read(last).map(({ step }) => step - NOW);

  test("null and 0 stay apart", () => {
    const ring = new Ring();
    ring.put(NOW, figures, null);
    assert.deepEqual(ring.read(NOW), [{ step: NOW, ...figures }]);
  });

  test("only the last hour is shown, and a gap does not show the hour before", () => {
    const ring = new Ring();
    for (let at = 0; at < 300; at++) ring.put(NOW + at, figures, null);
    assert.deepEqual(
      stepsOf(ring, NOW + 299),
      Array.from({ length: STEPS_KEPT }, (_, at) => 60 + at),
    );
    ring.put(NOW + 537, figures, null);
    assert.deepEqual(stepsOf(ring, NOW + 537), [298, 299, 537]);
  });

  test("after the clock was set back, nothing is from the future", () => {
    const ring = new Ring();
    for (const at of [0, 50, 10]) ring.put(NOW + at, figures, null);
    assert.deepEqual(stepsOf(ring, NOW + 10), [0, 10]);
  });

  test("at the limit only a role that has left frees a slot, and after an hour it is forgotten", () => {
    const rings = new Rings(2);
    const kept = (): string => ["a", "b", "c"].filter((role) => rings.get(role) !== undefined).join("");
    for (const role of ["a", "b", "c"]) rings.put(role, NOW, figures, null);
    assert.equal(kept(), "ab");
    for (const role of ["a", "c"]) rings.put(role, NOW + 2, figures, null);
    assert.equal(kept(), "ac");
    rings.put("c", NOW + 3, figures, null);
    rings.expire(NOW + 2 + STEPS_KEPT);
    assert.equal(kept(), "c");
  });
});

describe("counters", () => {
  const growth = (before: Record<string, Counter>, now: Record<string, Counter>): number | null =>
    growthOf(new Map(Object.entries(before)), new Map(Object.entries(now)));

  test("a first sample and a reset give no value; an unchanged counter gives 0", () => {
    assert.equal(growth({}, { a: { value: 900 } }), null);
    assert.equal(growth({ a: { value: 900 } }, { a: { value: 5 } }), null);
    assert.equal(growth({ a: { value: 900 } }, {}), null);
    assert.equal(growth({ a: { value: 900 } }, { a: { value: 900 } }), 0);
  });

  test("a restarted program counts from 0", () => {
    const before = { a: { value: 900 }, other: { value: 1 } };
    assert.equal(growth(before, { b: { value: 30, isNew: true }, other: { value: 3 } }), 32);
  });

  test("children that have exited are not counted again in their parent", () => {
    const before = { a: { value: 10 }, b: { value: 100, heir: "a" }, c: { value: 500, heir: "b" } };
    assert.equal(growth(before, { a: { value: 617 } }), 7);
    // A parent that ignores SIGCHLD inherits nothing.
    assert.equal(growth(before, { a: { value: 10 } }), 0);
  });
});

describe("resources", () => {
  const self = readProcess(process.pid)!;

  test("descendants and members of the session belong to it, also when process ids have wrapped", () => {
    const entries = [
      { processId: 5, parent: 6, session: 5, startTicks: 3 },
      { processId: 6, parent: 900, session: 6, startTicks: 2 },
      { processId: 7, parent: 1, session: 900, startTicks: 4 },
      { processId: 8, parent: 1, session: 8, startTicks: 4 },
      { processId: 900, parent: 1, session: 900, startTicks: 1 },
    ].map((entry) => ({ ...self, ...entry }));
    const found = groupByOwner(entries, new Map([[900, "r1"]]));
    assert.deepEqual(
      found.get("r1")!.map(({ processId }) => processId),
      [900, 6, 5, 7],
    );
  });

  test("each figure is from the control group if that has it, else from the processes", async (context) => {
    const directory = mkdtempSync(join(tmpdir(), "muster-usage-"));
    context.after(() => rmSync(directory, { recursive: true }));
    const groups = [
      { directory, isUnit: true },
      { directory: join(directory, "of-muster"), isUnit: false },
    ];
    const sources = { groups, processes: [self], disks: new Map([["8:0", 0]]) };
    const read = () => runInSlices(readResource({ ...sources, sinceMs: 0 }));
    writeFileSync(join(directory, "cpu.stat"), "usage_usec 7000\n");
    const hybrid = await read();
    assert.equal(growthOf(undefined, hybrid.busyMs), 7);
    assert.ok(hybrid.memoryBytes! > 1_000_000);
    writeFileSync(join(directory, "memory.stat"), "anon 42\n");
    writeFileSync(join(directory, "io.stat"), "8:0 rbytes=1 wbytes=2\n");
    const unified = await read();
    assert.deepEqual([unified.memoryBytes, growthOf(undefined, unified.diskBytes)], [42, 3]);
  });

  test("a daemon is found by its mark, and a role without processes has no figures", async (context) => {
    const mark = roleMark({ clusterId: "usage-test", resource: "r1", generation: 1 });
    const daemon = spawn("prlimit", [`--locks=${mark}:${mark}`, "sh", "-c", "echo; exec sleep 60"]);
    context.after(() => daemon.kill());
    await once(daemon.stdout, "data");
    const meter = new Meter("usage-test");
    const resources = [1, 2].map((at) => ({ id: `r${at}`, role: `g${at}`, processId: null, stage: "" }));
    assert.equal((await runInSlices(meter.measure(resources))).roles.get("g1")!.processors, null);
    const { roles } = await runInSlices(meter.measure(resources));
    assert.ok(roles.get("g1")!.memoryBytes! > 0);
    assert.notEqual(roles.get("g1")!.processors, null);
    assert.deepEqual(roles.get("g2"), { processors: null, memoryBytes: null, diskBytesPerS: null });
  });
});

test("a file system that hangs is not waited for, and is not asked again meanwhile", async () => {
  const space = { usedBytes: 1, sizeBytes: 4 };
  const hang = Promise.withResolvers<null>();
  const asked: string[] = [];
  const spaces = new Spaces(async (directory) => {
    asked.push(directory);
    return directory === "/hangs" ? hang.promise : space;
  }, 20);
  assert.deepEqual([...(await spaces.measure(["/a", "/hangs", "/b"])).keys()], ["/a"]);
  assert.equal((await spaces.measure(["/hangs"])).size, 0);
  hang.resolve(null);
  await sleepMs(1);
  assert.equal((await spaces.measure(["/c"])).size, 1);
  assert.deepEqual(asked, ["/a", "/hangs", "/c"]);
  assert.deepEqual(totalOf([space, space]), { usedBytes: 2, sizeBytes: 8 });
  assert.deepEqual([totalOf([space, undefined]), totalOf([])], [null, null]);
});

test("the history of a role is joined from all nodes, and a silent one is named", async () => {
  const answer = (node: string, diskBytes: number, ...times: number[]): UsageAnswer => ({
    stepMs: 1,
    samples: times.map((atMs): UsageSample => ({ ...figures, atMs, node, diskUsedBytes: 1 })),
    processors: null,
    memoryBytes: null,
    diskBytes,
  });
  const others = [
    { node: "n1", answer: answer("n1", 20, 2, 3) },
    { node: "n3", answer: null },
  ];
  const rpc = { ask: async () => null, askOthers: async () => others } as unknown as Rpc;
  const usage = new UsageOfNodes("n2", () => answer("n2", 10, 1, 2), rpc);
  const { samples, diskBytes, missing } = await usage.ofRole("g1.5");
  assert.equal(samples.map(({ atMs, node }) => `${atMs} ${node}`).join(), "1 n2,2 n1,2 n2,3 n1");
  assert.deepEqual([diskBytes, missing], [20, ["n3"]]);
  assert.deepEqual((await usage.ofNode("n3")).missing, ["n3"]);
  assert.equal((await usage.latest("n3")).latest, null);
});
