import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { leaseParameters } from "../../src/consensus/lease/rules/parameters.ts";
import { parseHeartbeats } from "./support/heartbeats.ts";
import { Scene } from "./support/scene.ts";

const SKIP = existsSync("/usr/sbin/fence_dummy") ? false : "needs Debian's fence-agents";
const { permitWaitMs } = leaseParameters({ tokenMs: 500 });

describe("what resets a node", { skip: SKIP }, () => {
  test("a lost node that is off is not waited for, and a frozen one is reset", async (context) => {
    await Scene.with({ hosts: 3 }, async (scene) => {
      const { cluster, lab } = scene;
      const { ownerNode } = await cluster.group("n1", "batch");
      const lost = ownerNode!;
      const others = scene.others(lost);
      const power = join(scene.shared, "power");
      const beats = () => parseHeartbeats(readFileSync(scene.beatsFile, "utf8"));
      const logOf = (name: string): string =>
        readFileSync(join(lab.host(name).stateDirectory, "nodes", name, "service.log"), "utf8");
      await context.test("a watchdog that a node does not have is named in its status", async () => {
        const problems = async () => (await cluster.view(lost))?.problems.join("\n") ?? "";
        await cluster.muster(others[0]!, "node", "set", lost, "Watchdog=/dev/watchdog");
        await cluster.until("it is named", async () => /\/dev\/watchdog .*no such device/.test(await problems()));
        assert.match(await cluster.muster(lost, "node", "show", lost), /Watchdog: \/dev\/watchdog does not/);
        await cluster.muster(others[0]!, "node", "set", lost, "Watchdog=");
        await cluster.until("nothing is wrong", async () => !/watchdog/.test(await problems()));
      });

      // Otherwise the program would start early without the agent too.
      await cluster.muster(others[0]!, "resource", "set", "worker", "FailoverWhenFrozen=0");
      writeFileSync(power, "on");
      await cluster.muster(
        others[0]!,
        "node",
        "set",
        lost,
        "FenceAgent=fence_dummy",
        `FenceParameters=status_file=${power}`,
        "FenceDelay=10s",
      );
      await cluster.until("the others trust the agent", async () =>
        others.every((name) => logOf(name).includes("fence_dummy reports that it is on")),
      );

      await context.test("a program without an address starts before the hold has elapsed", async (inner) => {
        await lab.powerOff(lost);
        writeFileSync(power, "off");
        await cluster.until("the program runs elsewhere", async () => beats().at(-1)!.node !== lost);
        const last = beats().findLast(({ node }) => node === lost)!;
        const first = beats().find(({ node, atMs }) => node !== lost && atMs > last.atMs)!;
        inner.diagnostic(`it began ${(first.atMs - last.atMs).toFixed(0)} ms after the last sign of the old one`);
        assert.ok(first.atMs - last.atMs < permitWaitMs, `${first.atMs - last.atMs} ms`);
        assert.ok(others.some((name) => logOf(name).includes(`${lost} is off, as fence_dummy reports`)));
      });

      await context.test("a node that stays away is switched off and on, and returns", async () => {
        writeFileSync(power, "on");
        await lab.powerOn(lost);
        await scene.untilWhole();
        const switchedMs = (): number => statSync(power).mtimeMs;
        const beforeMs = switchedMs();
        await lab.pause(lost);
        await cluster.until("the agent switches it", async () => switchedMs() > beforeMs);
        // What the real switch does with the machine.
        await lab.powerOff(lost);
        await cluster.until("the agent switches it on", async () => readFileSync(power, "utf8") === "on");
        await lab.powerOn(lost);
        await scene.untilWhole();
      });
    });
  });
});
