import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { fenceStep } from "../../../src/consensus/node/fencing.ts";
import type { FenceSight } from "../../../src/consensus/node/fencing.ts";
import { checkFenceAgent, PowerSwitch } from "../../../src/service/fencing/fence-agent.ts";
import { Bench, dummyPower, HOLD, WITHOUT_AGENTS } from "./fence-bench.ts";

const MINUTE_MS = 60_000;
const lost = { member: { node: 2, incarnation: 7 }, sinceMs: 0 };
const here: FenceSight = {
  isMember: true,
  isTrusted: true,
  lost: null,
  isHeard: true,
  isHeld: false,
  isOrderer: true,
  askedMs: 0,
  resetMs: Number.NEGATIVE_INFINITY,
  delayMs: MINUTE_MS,
};
const gone: FenceSight = { ...here, isMember: false, isHeard: false, lost };

test("while a node is here, its agent is seen to speak of it", () => {
  assert.equal(fenceStep({ ...here, isTrusted: false }, MINUTE_MS), "check");
  assert.equal(fenceStep({ ...here, isTrusted: false }, MINUTE_MS - 1), "nothing");
  assert.equal(fenceStep(here, MINUTE_MS), "nothing");
  assert.equal(fenceStep(here, 60 * MINUTE_MS), "check");
});

test("an isolated node's agent is asked throughout the period, which does not put off a reset", () => {
  const isolated = { ...gone, isAwaited: true };
  assert.equal(fenceStep({ ...isolated, delayMs: null }, 10 * MINUTE_MS), "ask");
  assert.equal(fenceStep({ ...gone, delayMs: null }, 10 * MINUTE_MS), "nothing");
  let askedMs = 0;
  for (let nowMs = 0; nowMs < MINUTE_MS; nowMs += 100)
    if (fenceStep({ ...isolated, askedMs }, nowMs) === "ask") askedMs = nowMs;
  assert.ok(askedMs > 0);
  assert.equal(fenceStep({ ...isolated, askedMs }, MINUTE_MS), "reset");
});

test("while others wait for a lost node, one node asks whether it is off", () => {
  assert.equal(fenceStep({ ...gone, isHeld: true }, 500), "ask");
  assert.equal(fenceStep({ ...gone, isHeld: true, isOrderer: false }, 500), "nothing");
  assert.equal(fenceStep({ ...gone, isHeld: true, isTrusted: false }, 500), "nothing", "it may be another machine");
});

test("only a node that failed and is not heard is reset, after its delay", () => {
  assert.equal(fenceStep(gone, MINUTE_MS - 1), "nothing");
  assert.equal(fenceStep(gone, MINUTE_MS), "reset");
  assert.equal(fenceStep({ ...gone, lost: null }, MINUTE_MS), "nothing", "it left in good order");
  assert.equal(fenceStep({ ...gone, isHeard: true }, MINUTE_MS), "nothing");
  assert.equal(fenceStep({ ...gone, delayMs: null }, MINUTE_MS), "nothing");
  assert.equal(fenceStep({ ...gone, resetMs: MINUTE_MS }, MINUTE_MS + 29_999), "nothing");
});

test("questions during the takeover wait do not delay the reset", () => {
  const soon = { ...gone, delayMs: 10_000, askedMs: 9_900 };
  for (const isHeld of [true, false]) assert.equal(fenceStep({ ...soon, isHeld }, 10_000), "reset");
});

test("an agent is a program of fence-agents", () => {
  const check =
    (name: string, ...parameters: string[]) =>
    (): void =>
      checkFenceAgent({ name, parameters });
  check("fence_ipmilan", "ip=192.0.2.9", "username=admin", "password_script=/etc/muster/board")();
  check("fence_ipmilan", "password=secret")();
  assert.throws(check("fence_ipmilan", "ip"), /NAME=VALUE/);
  assert.throws(check("fence_ipmilan", "ip=1\naction=off"), /NAME=VALUE/);
  assert.throws(check("fence_ipmilan", "action=off"), /sets the action/);
  assert.throws(check("../bin/reboot"), /program of fence-agents/);
});

describe("a real agent", { skip: WITHOUT_AGENTS }, () => {
  const power = dummyPower();
  const { agent } = power;

  test("reports whether the host is on, and switches it", async () => {
    const dummy = await PowerSwitch.open(agent);
    power.write("on");
    assert.equal(await dummy.isOn(), true);
    await dummy.turn("off");
    assert.equal(power.read(), "off");
    assert.equal(await dummy.isOn(), false);
    await dummy.turn("on");
    assert.equal(await dummy.isOn(), true);
  });

  test("lists its parameters itself", async () => {
    await assert.rejects(PowerSwitch.open({ ...agent, parameters: ["port=1"] }), /no parameter "port".*-o metadata/);
  });

  test("gets at least the time of its own defaults, and of its parameters", async () => {
    // Reading the metadata contacts no device.
    const limits = async (name: string, ...parameters: string[]) =>
      (await PowerSwitch.open({ name, parameters })).limitsMs;
    assert.ok((await limits("fence_ibmz")).off > 300_000);
    assert.ok((await limits("fence_dummy", "delay=100", "power_wait=200")).off > 300_000);
    assert.ok((await limits("fence_dummy", "power_timeout=100", "retry_on=4")).on > 500_000);
    assert.ok((await limits("fence_dummy", "login_timeout=90")).status > 90_000);
    assert.ok((await limits("fence_dummy", "disable_timeout=true")).off > 3_600_000);
  });

  test("that refuses its parameters is quoted with the cause, and without the time", async () => {
    const opened = PowerSwitch.open({ ...agent, parameters: ["type=fail", "power_timeout=soon"] });
    await assert.rejects(
      opened.then((dummy) => dummy.isOn()),
      {
        message: /^Failed: The value you have entered for --power-timeout is not a valid/,
      },
    );
  });

  test("that fails has proven nothing", async () => {
    const failing = await PowerSwitch.open({ name: "fence_dummy", parameters: ["type=fail", "power_timeout=1"] });
    await assert.rejects(failing.turn("off"), /power OFF/);
    await assert.rejects(
      PowerSwitch.open({ name: "fence_that_is_missing", parameters: [] }),
      /apt install fence-agents/,
    );
  });

  test("that knew a node as running proves that it is off when it was lost", async () => {
    power.write("on");
    const bench = new Bench(agent);
    await bench.pass(2_000);
    assert.match(bench.lines.join(), /reports that it is on/);
    power.write("off");
    bench.view([1, 2], [HOLD]);
    await bench.pass(1_000);
    assert.deepEqual(bench.ended, [{ node: 3, incarnation: 1 }]);
    await bench.pass(60_000);
    assert.equal(power.read(), "off", "it stays off");
  });

  test("that speaks of another machine is not believed", async () => {
    power.write("off");
    const bench = new Bench(agent);
    await bench.pass(2_000);
    assert.match(bench.fencing.problems().join(), /fence agent of node3 .*reports that the node is off/);
    bench.view([1, 2], [HOLD]);
    await bench.pass(60_000);
    assert.deepEqual(bench.ended, []);
  });

  test("keeps its problem while it is asked again, until it has answered well", async () => {
    power.write("off");
    const bench = new Bench(agent);
    await bench.pass(2_000);
    power.write("on");
    bench.fencing.tick(bench.nowMs + MINUTE_MS);
    const meanwhile = bench.fencing.problems().length;
    await bench.fencing.settled();
    assert.deepEqual([meanwhile, bench.fencing.problems().length], [1, 0]);
  });

  test("that reports the power but cannot switch it keeps its problem between the resets", async () => {
    const bench = new Bench(agent);
    const FenceParameters = ["type=fail", "power_timeout=1"];
    bench.driver.do({ verb: "node.set", node: "node3", properties: { FenceParameters } });
    await bench.pass(2_000);
    bench.view([1, 2], [{ ...HOLD, permitMs: 60_000 }]);
    for (const stepMs of [0, 11_000, 2_000]) {
      bench.fencing.tick((bench.nowMs += stepMs));
      await bench.fencing.settled();
    }
    assert.match(bench.fencing.problems().join(), /power OFF/);
  });

  test("is not believed while the node sends heartbeats, and loses its trust if that continues", async () => {
    for (const heardMs of [0, 5_000]) {
      power.write("on");
      const bench = new Bench(agent);
      await bench.pass(2_000);
      power.write("off");
      bench.isHeard = true;
      bench.view([1, 2], [HOLD]);
      await bench.pass(1_000);
      await bench.pass(heardMs);
      assert.deepEqual(bench.ended, []);
      bench.isHeard = false;
      await bench.pass(1_000);
      assert.deepEqual([bench.ended.length, bench.fencing.problems().length], heardMs === 0 ? [1, 0] : [0, 1]);
    }
  });

  test("loses its trust when the machine of its node is replaced", async () => {
    power.write("on");
    const bench = new Bench(agent, true);
    await bench.pass(2_000);
    assert.match(bench.lines.join(), /reports that it is on/);
    for (const node of [1, 2])
      bench.driver.do({ verb: "keys.record", step: { kind: "identify", node, machine: "1".repeat(64) } });
    bench.view([1, 2], [HOLD]);
    bench.driver.do({ verb: "node.replace", node: "node3" });
    power.write("off");
    await bench.pass(1_000);
    assert.deepEqual(bench.ended, []);
  });

  test("resets a node that stays away, but none that is heard or left in good order", async () => {
    for (const how of ["lost", "heard", "left"] as const) {
      power.write("on");
      const bench = new Bench(agent);
      await bench.pass(2_000);
      bench.isHeard = how === "heard";
      if (how === "left") bench.driver.do({ verb: "node.shutdown", node: "node3" });
      bench.view([1, 2]);
      await bench.pass(9_000);
      assert.deepEqual(bench.ended, [], how);
      await bench.pass(60_000);
      assert.deepEqual(bench.ended, how === "lost" ? [{ node: 3, incarnation: 1 }] : [], how);
      assert.equal(power.read(), "on", how);
    }
  });
});
