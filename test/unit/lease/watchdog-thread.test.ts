import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { PATIENCE_MS } from "../../support/patience.ts";

const source = (path: string): string => new URL(`../../../src/${path}`, import.meta.url).href;

/** Every thread takes a file for a watchdog. */
const PRELOADED = `
import { kernelWatchdog } from "${source("platform/watchdog-control.ts")}";
kernelWatchdog.setTimeout = (_descriptor, seconds) => seconds;`;

/** Takes the part of the lease's thread, and prints what the device has got after each phase. */
const PROGRAM = `
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { monotonicMs } from "${source("consensus/lease/thread/clock.ts")}";
import { WatchdogThread } from "${source("consensus/lease/thread/watchdog-thread.ts")}";
const [device, isEmpty] = process.argv.slice(2);
const fed = () => readFileSync(device).length;
const permit = () => ({ untilMs: monotonicMs() + 600_000, seconds: 5 });
let view = null;
const thread = new WatchdogThread({ realTimePriority: null, onChange: (one) => (view = one), onError: console.error });
thread.order({ device, isNeeded: true }, permit());
for (; fed() < 2 || view === null; await sleep(20)) thread.tick(monotonicMs(), permit());
console.log(view.isCounting);
await sleep(3_500);
thread.close(isEmpty === "true");`;

/** Without a permit, the other thread throws. This one closes before it hears of that. */
const FAILING = `
import { WatchdogThread } from "${source("consensus/lease/thread/watchdog-thread.ts")}";
const thread = new WatchdogThread({ realTimePriority: null, onChange() {}, onError() {} });
thread.order({ device: process.argv[2], isNeeded: true }, { untilMs: Infinity, seconds: 5 });
thread.tick(0, undefined);
thread.close(true);
console.log(true);`;

/** @returns what the device has got */
function run(t: TestContext, program: string, isEmpty: boolean): string {
  const directory = mkdtempSync(join(tmpdir(), "muster-watchdog-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = (name: string, text: string): string => (
    writeFileSync(join(directory, name), text),
    join(directory, name)
  );
  const device = file("watchdog0", "");
  const args = ["--import", file("preloaded.mjs", PRELOADED), file("program.mjs", program), device, String(isEmpty)];
  assert.equal(execFileSync(process.execPath, args, { encoding: "utf8", timeout: PATIENCE_MS }), "true\n");
  return readFileSync(device, "latin1").replaceAll("\0", "-");
}

for (const [isEmpty, expected] of [
  [true, /^-{2,3}V$/],
  [false, /^-{2,3}$/],
] as const)
  test(`the device is fed only on request, and is ${isEmpty ? "stopped" : "left"} at the end`, (t) =>
    assert.match(run(t, PROGRAM, isEmpty), expected));

test("a close that crosses a failure of the thread returns, and stops the device", (t) =>
  assert.match(run(t, FAILING, true), /V$/));
