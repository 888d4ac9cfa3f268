import assert from "node:assert/strict";
import { appendFileSync, cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { WatchdogTest } from "../../../src/service/fencing/watchdog-test.ts";
import { untilWith } from "../../support/until.ts";

const until = untilWith({ limitMs: 60_000, everyMs: 20 });

/** The device is a file. @param seconds the timeout that it takes; null = it is not a watchdog */
function bench(context: TestContext, seconds: number | null) {
  const directory = mkdtempSync(join(tmpdir(), "muster-watchdog-"));
  const [file, device] = [join(directory, "result"), join(directory, "device")];
  writeFileSync(device, "");
  const control = { canStop: () => true, setTimeout: () => seconds };
  const start = (boot: string) => new WatchdogTest({ file, control, boot, log: () => undefined });
  const first = start("first");
  context.after(() => first.close().then(() => rmSync(directory, { recursive: true })));
  const trace = `${file}.trace`;
  /** Stops the test as a reset or a kill would: its trace stays. */
  const interrupt = async (): Promise<void> => {
    await until("time has passed", () => readFileSync(trace, "utf8").split("\n").length > 4);
    cpSync(trace, `${trace}.kept`);
    await first.close();
    cpSync(`${trace}.kept`, trace);
  };
  return { first, start, device, trace, interrupt, written: () => readFileSync(device, "latin1") };
}

test("after the next boot, the result is the last whole line of the trace", async (context) => {
  const { first, start, device, trace, interrupt } = bench(context, 60);
  const atWallMs = await first.begin(device, 5, () => true);
  await assert.rejects(
    first.begin(device, 5, () => true),
    /running already/,
  );
  await interrupt();
  appendFileSync(trace, "9600\n97");
  const expected = { device, atWallMs, timeoutMs: 60_000, hasReset: true, ranMs: 9_600 };
  assert.deepEqual(start("second").last, expected);
  assert.deepEqual(start("third").last, expected);
});

test("a service that is killed during the test leaves no result", async (context) => {
  const { first, start, device, interrupt } = bench(context, 60);
  await first.begin(device, 5, () => true);
  await interrupt();
  assert.equal(start("first").last, null);
  assert.equal(start("second").last, null);
});

test("a device that does not reset is stopped, and a test that is given up keeps that result", async (context) => {
  const { first, start, device, written } = bench(context, 0.1);
  await first.begin(device, 5, () => true);
  await until("the test is over", () => !first.isRunning);
  assert.equal(written(), "\0V");
  const failed = first.last;
  assert.ok(failed?.hasReset === false && failed.ranMs > 400);
  let steps = 0;
  await first.begin(device, 5, () => steps++ < 1);
  await until("the test is over", () => !first.isRunning);
  assert.deepEqual(start("second").last, failed);
});

test("the device is stopped when the node is resumed", async (context) => {
  const { first, device, trace, written } = bench(context, 60);
  let isPaused = true;
  await first.begin(device, 5, () => isPaused);
  isPaused = false;
  await until("the test is over", () => !first.isRunning);
  assert.deepEqual([written(), first.last, existsSync(trace)], ["\0V", null, false]);
});

test("nothing is written to a device that is not a watchdog", async (context) => {
  const { first, device, written } = bench(context, null);
  await assert.rejects(
    first.begin(device, 5, () => true),
    /is not a watchdog/,
  );
  assert.equal(written(), "");
});
