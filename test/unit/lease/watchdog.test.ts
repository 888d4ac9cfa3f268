import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, beforeEach, describe, test } from "node:test";
import { leaseParameters } from "../../../src/consensus/lease/rules/parameters.ts";
import { watchdogSeconds, watchdogStep } from "../../../src/consensus/lease/rules/watchdog.ts";
import { WatchdogKeeper } from "../../../src/consensus/lease/thread/watchdog.ts";
import type { WatchdogView } from "../../../src/model/views.ts";
import { kernelWatchdog, nowayoutFile } from "../../../src/platform/watchdog-control.ts";

const PERMIT_MS = 5_000;

test("the device counts while a role runs, and is fed while there is a permit", () => {
  const open = { isOpen: true, isRefused: false, isNeeded: true, permitUntilMs: 10_000, triedMs: 5_000 };
  const closed = { ...open, isOpen: false, triedMs: Number.NEGATIVE_INFINITY };
  assert.equal(watchdogStep(closed, 5_000), "open");
  assert.equal(watchdogStep({ ...closed, isNeeded: false }, 5_000), "nothing");
  assert.equal(watchdogStep(open, 5_500), "nothing");
  assert.equal(watchdogStep(open, 6_000), "feed");
  assert.equal(watchdogStep(open, 10_000), "nothing", "without a permit the role has to end before it is fed again");
  assert.equal(watchdogStep({ ...open, isNeeded: false }, 10_000), "close");
  assert.equal(watchdogStep(closed, 10_000), "nothing", "what is ending need not be watched anew");
});

test("a device that another program had is tried again after ten seconds", () => {
  const refused = { isOpen: false, isRefused: true, isNeeded: true, permitUntilMs: 60_000, triedMs: 5_000 };
  assert.equal(watchdogStep(refused, 14_999), "nothing");
  assert.equal(watchdogStep(refused, 15_000), "open");
  assert.equal(watchdogStep({ ...refused, isNeeded: false }, 15_000), "open");
});

test("a frozen machine is reset before others start its programs, whatever the token", () => {
  for (const tokenMs of [100, 500, 1_000, 3_000, 9_000, 60_000]) {
    const parameters = leaseParameters({ tokenMs });
    const seconds = watchdogSeconds(parameters);
    // Its clock is slow by a tenth, and that of the others fast by as much.
    const resetMs = (seconds * 1_000) / 0.9;
    const startMs = parameters.permitWaitMs / 1.1 - 2 * parameters.tickMs;
    assert.ok(resetMs < startMs, `token ${tokenMs}: reset after ${resetMs}, started after ${startMs}`);
    assert.ok(seconds >= 4, "a busy machine must not be reset");
  }
  assert.equal(watchdogSeconds(leaseParameters({ tokenMs: 500 })), 5);
});

test("the watchdog of IPMI, which is not in sysfs, is asked through its module whether it can be stopped", () => {
  assert.equal(
    nowayoutFile("watchdog", () => false),
    "/sys/module/ipmi_watchdog/parameters/nowayout",
  );
  assert.equal(
    nowayoutFile("watchdog", () => true),
    "/sys/class/watchdog/watchdog0/nowayout",
  );
  assert.equal(
    nowayoutFile("watchdog1", () => false),
    "/sys/class/watchdog/watchdog1/nowayout",
  );
});

describe("a device that is a file", () => {
  const directory = mkdtempSync(join(tmpdir(), "watchdog-"));
  const device = join(directory, "watchdog0");
  after(() => rmSync(directory, { recursive: true }));

  let views: (WatchdogView | null)[] = [];
  let asked: number[] = [];
  beforeEach(() => {
    views = [];
    asked = [];
    writeFileSync(device, "");
  });
  const written = (): string => readFileSync(device, "latin1").replaceAll("\0", "-");
  const standIn = (answer: (seconds: number) => number | null, canStop = true) =>
    new WatchdogKeeper((view) => views.push(view), {
      canStop: () => canStop,
      setTimeout: (_descriptor, seconds) => {
        asked.push(seconds);
        return answer(seconds);
      },
    });
  const permit = (untilMs: number, seconds = 5) => ({ untilMs, seconds });

  test("is fed each second, and stopped when the last role has stopped", () => {
    const keeper = standIn((seconds) => seconds);
    keeper.order({ device, isNeeded: true }, 0, permit(PERMIT_MS));
    for (let nowMs = 0; nowMs <= 3_000; nowMs += 100) keeper.tick(nowMs, permit(nowMs + PERMIT_MS));
    assert.equal(written(), "---");
    assert.deepEqual(views, [{ device, isCounting: true, timeoutMs: 5_000, problem: null }]);
    // Each opening starts at the beginning of a file.
    keeper.order({ device, isNeeded: false }, 3_100, permit(8_000));
    assert.equal(written(), "---V");
    assert.equal(views.at(-1)?.isCounting, false);
  });

  test("is stopped at once where no role runs: a service that died may have left it counting", () => {
    standIn((seconds) => seconds).order({ device, isNeeded: false }, 0, permit(0));
    assert.equal(written(), "V");
  });

  test("is not fed without a permit, and continues counting when something is left at the end", () => {
    const keeper = standIn((seconds) => seconds);
    keeper.order({ device, isNeeded: true }, 0, permit(PERMIT_MS));
    for (let nowMs = 0; nowMs <= 20_000; nowMs += 100) keeper.tick(nowMs, permit(PERMIT_MS));
    assert.equal(written(), "----");
    keeper.close(false);
    assert.equal(written(), "----");
  });

  test("takes another timeout when the permit changes, and reports when it cannot", () => {
    const keeper = standIn((seconds) => Math.max(seconds, 30));
    keeper.order({ device, isNeeded: true }, 0, permit(PERMIT_MS));
    assert.match(views.at(-1)?.problem ?? "", /after 30 s, others wait for 5 s/);
    keeper.tick(1_000, permit(90_000, 90));
    assert.deepEqual(asked, [5, 90]);
    assert.deepEqual(views.at(-1), { device, isCounting: true, timeoutMs: 90_000, problem: null });
  });

  test("is left alone when it cannot be stopped, or is not a watchdog", () => {
    standIn((seconds) => seconds, false).order({ device, isNeeded: true }, 0, permit(PERMIT_MS));
    assert.match(views.at(-1)?.problem ?? "", /nowayout/);
    new WatchdogKeeper((view) => views.push(view), kernelWatchdog).order(
      { device, isNeeded: true },
      0,
      permit(PERMIT_MS),
    );
    assert.deepEqual(views.at(-1), { device, isCounting: false, timeoutMs: null, problem: "it is not a watchdog" });
    assert.equal(written(), "", "it could be a disk");
  });

  test("that is missing is named with what helps", () => {
    const missing = join(directory, "watchdog9");
    standIn((seconds) => seconds).order({ device: missing, isNeeded: true }, 0, permit(PERMIT_MS));
    assert.match(views.at(-1)?.problem ?? "", /no such device.*softdog/);
  });
});
