import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { Probe } from "../../../src/platform/probe.ts";
import { genericScript } from "../../../src/resources/script/generic-script.ts";
import { until } from "../../support/until.ts";
import type { TestHost } from "../monitor/helpers.ts";
import { Workbench, runs, untilGone } from "../monitor/helpers.ts";

const MODULE = `
import { appendFileSync, existsSync } from "node:fs";
import { spawn } from "node:child_process";
const note = (what) => appendFileSync(Resource.Notes, what + "\\n");
let count = 0;
export function Open() { note("Open " + Resource.Name); count = 1; }
export async function Online() {
  note("Online " + ++count);
  Resource.LogInformation("serving " + Resource.Greeting);
  const child = spawn("sleep", ["1000"], { detached: true, stdio: "ignore" });
  note("child " + child.pid);
}
export const LooksAlive = () => !existsSync(Resource.Notes + ".sick");
export function IsAlive() { if (existsSync(Resource.Notes + ".sick")) throw new Error("the pump is dry"); return true; }
export function Offline() { note("Offline " + count); return 0; }
export function Terminate() { note("Terminate"); }
export function Close() { note("Close"); }
`;

const PROGRAM = `#!/bin/sh
case "$1" in
  online) sleep 1000 & echo "child $!" >> "$NOTES" ;;
  looksalive | isalive) test ! -e "$NOTES.sick" || { echo "the pump is dry"; exit 7; } ;;
  offline) echo Offline >> "$NOTES" ;;
  terminate) echo "Terminate" >> "$NOTES" ;;
  *) exit 3 ;;
esac
`;

describe("Generic Script", () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    node = await bench.host(1).start();
  });
  after(() => bench.close());

  function script(id: string, ScriptFilepath: string, privateProperties: PropertyBag = {}): ResourceRecord {
    return {
      ...bench.application(id, "", {}, { LooksAlivePollInterval: 50 }),
      type: "Generic Script",
      privateProperties: { ScriptFilepath, ...privateProperties },
    };
  }

  function write(name: string, text: string): string {
    writeFileSync(bench.path(name), text, { mode: 0o755 });
    return bench.path(name);
  }

  const notes = (name: string): string => readFileSync(bench.path(name), "utf8");
  const childIn = (name: string): number => Number(/child (\d+)/.exec(notes(name))![1]);

  for (const [kind, file, text, environment] of [
    ["module", "pump.mjs", MODULE, (place: string) => [`Notes=${place}`, "Greeting=hello"]],
    ["program", "pump.sh", PROGRAM, (place: string) => [`NOTES=${place}`]],
  ] as const) {
    test(`a ${kind}: online, offline, and nothing is left`, async () => {
      const id = `${kind}-well`;
      const Environment = environment(bench.path(id));
      await node.bringOnline(bench.online(script(id, write(file, text), { Environment }), 1));
      assert.ok(runs(childIn(id)));
      const effect = bench.effect();
      node.host.send({ kind: "offline", effect, generation: 1, resource: id, reason: "asked" });
      await node.reaches(id, "offline", effect);
      await untilGone(childIn(id));
      assert.match(notes(id), /Offline/);
      if (kind === "program") return;
      assert.match(notes(id), /^Open Application module-well\nOnline 2\nchild \d+\nOffline 2\nClose\n$/);
      assert.match(bench.output(id), /serving hello/);
    });

    test(`a ${kind} that reports that it is not alive has failed, with its reason`, async () => {
      const id = `${kind}-sick`;
      const Environment = environment(bench.path(id));
      await node.bringOnline(bench.online(script(id, write(file, text), { Environment }), 1));
      writeFileSync(bench.path(`${id}.sick`), "");
      const failed = await node.reaches(id, "failed");
      assert.match(failed.reason, /the pump is dry/);
      await untilGone(childIn(id));
      const inOrder = kind === "module" ? /child \d+\nOffline \d+\nClose\n$/ : /child \d+\nOffline\n$/;
      await until(`${id} to tidy up`, () => inOrder.test(notes(id)));
    });
  }

  test("what is wrong with a module is the reason why it does not come online", async () => {
    for (const [text, problem] of [
      ["export function Online() {}", /has no function LooksAlive and no IsAlive/],
      ["export function Online( {", /Unexpected|Expected/],
      [`${MODULE.replace("export async function Online() {", "$& return 5;")}`, /Online returned 5/],
      [
        "export const LooksAlive = () => true, IsAlive = LooksAlive; export const Online = () => process.exit(4);",
        /code 4/,
      ],
    ] as const) {
      const id = `broken-${problem.source.length}`;
      const Environment = [`Notes=${bench.path(id)}`, "Greeting=hello"];
      node.host.send(bench.online(script(id, write(`${id}.mjs`, text), { Environment }), 1));
      const failed = await node.reaches(id, "failed");
      assert.match(failed.reason, problem);
    }
  });

  test("a script that hangs is stopped, and disturbs no other", async () => {
    const hangs = write(
      "hangs.mjs",
      "export const LooksAlive = () => true, IsAlive = LooksAlive; export function Online() { for (;;); }",
    );
    const resource = { ...script("hangs", hangs), properties: { PendingTimeout: 500 } };
    node.host.send(bench.online(resource, 1));
    await node.bringOnline(bench.online(bench.application("beside", "sleep 1000"), 1));
    await node.reaches("hangs", "failed", undefined, 8_000);
    await node.reaches("beside", "online", undefined, 8_000);
  });

  test("a node reports what it lacks", async () => {
    const values = { CurrentDirectory: "", Environment: [], User: "" };
    const place = {
      isGated: false,
      directory: bench.directory,
      workingDirectory: bench.directory,
      isReadinessCheck: false,
      mayRunHere: true,
    };
    const ask = async (ScriptFilepath: string): Promise<string | null> =>
      (await genericScript.whyNotHere?.({ ...values, ScriptFilepath }, { ...place, probe: new Probe() })) ?? null;
    assert.match((await ask(bench.path("none.sh")))!, /there is no file/);
    writeFileSync(bench.path("text.sh"), "");
    assert.match((await ask(bench.path("text.sh")))!, /chmod \+x/);
    assert.equal(await ask(write("well.sh", PROGRAM)), null);
    assert.throws(() => genericScript.validate?.({ ...values, ScriptFilepath: "a.sh" }, place), /ScriptFilepath/);
  });
});
