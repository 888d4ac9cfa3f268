import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { MonitorOptions } from "../../../src/monitor/options.ts";
import { clearRemainders } from "../../../src/monitor/processes/remainders.ts";
import { NetworkWrites } from "../../../src/monitor/runtime/network-writes.ts";
import { until } from "../../support/until.ts";
import { Workbench } from "./helpers.ts";

/** A directory takes the place of the file server: the kernel's two tables list it as a mount. `sync` is real. */
function rig(context: TestContext, type: string, written: number) {
  const directory = fs.mkdtempSync(join(tmpdir(), "muster-writes-"));
  const nas = join(directory, "nas");
  fs.mkdirSync(nas);
  const counter = { written };
  const read = fs.readFileSync;
  context.mock.method(fs, "readFileSync", (path: string, encoding: "utf8") => {
    if (path === "/proc/self/mountinfo")
      return `${read(path, encoding)}900 1 0:900 / ${nas} rw - ${type} server:/export rw\n`;
    if (path !== "/proc/self/mountstats") return read(path, encoding);
    const bytes = type === "nfs4" ? `\tbytes:\t5 ${counter.written} 0 0 5 0 1 0\n` : "";
    return `device server:/export mounted on ${nas} with fstype ${type}\n${bytes}`;
  });
  syncBuiltinESMExports();
  const all: NetworkWrites[] = [];
  context.after(async () => {
    fs.rmSync(nas, { force: true, recursive: true });
    fs.mkdirSync(nas);
    for (const one of all) await one.flush(() => undefined);
    context.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(directory, { recursive: true });
  });
  const watch = (privateProperties: PropertyBag, networkFiles?: string): NetworkWrites => {
    const monitor = { directory, clusterId: `writes-${process.pid}`, nodeId: 1 } as MonitorOptions;
    const resource = { id: `r${all.length}`, properties: {}, privateProperties } as ResourceRecord;
    const writes = new NetworkWrites({ monitor, networkFiles, onStatus: () => undefined }, () => resource, assert.fail);
    all.push(writes);
    writes.watch();
    return writes;
  };
  return { directory, nas, counter, watch };
}

for (const [type, written] of [
  ["nfs4", 1],
  ["cifs", 0],
] as const)
  test(`settings that name a path on ${type} count before any process runs`, (context) => {
    const { nas, watch } = rig(context, type, written);
    const writers: PropertyBag[] = [
      { CommandLine: `sh -c 'date >>${nas}/log'` },
      { CommandLine: `dump --to=${nas}` },
      { CurrentDirectory: `${nas}/a b` },
      { Environment: [`DATA=${nas}/data`] },
    ];
    for (const settings of writers) assert.equal(watch(settings).path, nas, JSON.stringify(settings));
    const others: PropertyBag[] = [
      { CommandLine: `${nas}/program ${nas}2 /other${nas} https://host${nas}` },
      { ScriptFilepath: `${nas}/script`, HealthCheckCommand: `test -d ${nas}` },
      { Environment: [`PATH=/bin:${nas}/bin`, `HOME=${nas}`] },
    ];
    for (const settings of others) assert.equal(watch(settings).path, undefined, JSON.stringify(settings));
  });

test("a path that leads to a file server through a link counts too", (context) => {
  const { directory, nas, watch } = rig(context, "cifs", 0);
  fs.symlinkSync(nas, join(directory, "reports"));
  assert.equal(watch({ CommandLine: `dump --to=${directory}/reports/today` }).path, nas);
});

test("a reader has no claim, and a run that was over between two checks gets one", async (context) => {
  const { nas, counter, watch } = rig(context, "nfs4", 0);
  const writes = watch({ CommandLine: `copy ${nas}/file` });
  assert.equal(writes.path, undefined);
  counter.written = 1;
  await until("the finding", () => writes.path === nas);
});

test("a sync that fails has flushed nothing, also after a crash of the monitor", async (context) => {
  const { directory, nas, watch } = rig(context, "nfs4", 1);
  const writes = watch({}, nas);
  fs.rmdirSync(nas);
  fs.symlinkSync(nas, nas);
  assert.match((await clearRemainders(directory, () => true)).join(), /exited with code 1/);
  const problems: string[] = [];
  let isOver = false;
  const flushed = writes.flush((problem) => problems.push(problem)).then(() => (isOver = true));
  await until("two attempts", () => isOver || problems.length > 1);
  assert.equal(isOver, false);
  assert.match(problems[0]!, /have not reached the server \(.*Too many levels of symbolic links\)/);
  fs.unlinkSync(nas);
  fs.mkdirSync(nas);
  await flushed;
  assert.deepEqual(fs.readdirSync(join(directory, "remainders")), []);
});

test("a monitor reports the file server of a script and of a task when they come online", async (context) => {
  const bench = new Workbench();
  const nas = bench.path("nas");
  fs.mkdirSync(nas);
  fs.writeFileSync(bench.path("script"), "#!/bin/sh\n", { mode: 0o755 });
  fs.writeFileSync(
    bench.path("preloaded.mjs"),
    `import fs from "node:fs";
    import { syncBuiltinESMExports } from "node:module";
    const read = fs.readFileSync;
    const mount = "900 1 0:900 / ${nas} rw - cifs //server/share rw\\n";
    fs.readFileSync = (path, ...rest) =>
      path === "/proc/self/mountinfo" ? read(path, ...rest) + mount : read(path, ...rest);
    syncBuiltinESMExports();`,
  );
  // A monitor preloads what its service has preloaded.
  process.execArgv.push(`--import=${bench.path("preloaded.mjs")}`);
  context.after(() => (process.execArgv.pop(), bench.close()));
  const node = await bench.host(1, { addresses: { own: async () => undefined } }).start();
  const settings: Readonly<Record<string, PropertyBag>> = {
    "Scheduled Task": { Schedule: "0 0 1 1 *", CommandLine: `touch ${nas}/file` },
    "Generic Script": { ScriptFilepath: bench.path("script"), Environment: [`DATA=${nas}`] },
  };
  for (const [type, privateProperties] of Object.entries(settings)) {
    const resource = { ...bench.application(type.replace(" ", ""), ""), type, privateProperties };
    await node.bringOnline(bench.online(resource));
    assert.equal((await node.reaches(resource.id, "online")).status?.networkFiles, nas, type);
  }
});
