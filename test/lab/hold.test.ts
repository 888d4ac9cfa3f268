import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import { longestOutageMs } from "./support/answers.ts";
import { nowMs } from "./support/clock.ts";
import * as faults from "./support/faults.ts";
import { Scene, sleep } from "./support/scene.ts";

/** A hold during network maintenance: roles keep running, whatever happens to the nodes. */

/** Far longer than a lease, a permit and a failover take. */
const WORK_MS = 9_000;
/** All hosts of the lab share the processors, and a service that begins a new life takes much of them. */
const BUSY_MS = 1_500;

/** The nodes do not hear each other; the client hears all of them. */
async function goesOn(context: TestContext, scene: Scene, what: string, during: () => Promise<void>): Promise<void> {
  const fromMs = nowMs();
  const before = scene.client.lastReply!;
  await during();
  const outageMs = longestOutageMs(scene.client.answers, fromMs, nowMs());
  assert.ok(outageMs < BUSY_MS, `${what}: no answer for ${outageMs.toFixed(0)} ms`);
  const { node, generation } = scene.client.lastReply!;
  assert.deepEqual([node, generation], [before.node, before.generation], `${what}: it was started anew`);
  scene.check();
  context.diagnostic(`${what}: no answer for ${outageMs.toFixed(0)} ms at most`);
}

describe("on hold", () => {
  test("three nodes: running roles continue without a network between them", async (context) => {
    await Scene.with({ hosts: 3 }, async (scene) => {
      await scene.untilWhole();
      const owner = await scene.owner();
      const [other = ""] = scene.others(owner);
      await scene.cluster.muster(other, "cluster", "hold", "--why", "a new switch");
      const { stdout } = await scene.cluster.try(other, "status");
      assert.match(stdout, /^ON HOLD for .* \(a new switch\)/);

      const refusal = await scene.cluster.refused(owner, "node", "stop");
      assert.equal(refusal.code, "MUSTER_ON_HOLD");
      assert.match(refusal.message, /web would stay stopped/);

      await context.test("all nodes are alone", (one) =>
        goesOn(one, scene, "all alone", async () => {
          const heal = await faults.partitioned((names) => names.map((name) => [name]))(scene, owner);
          await sleep(WORK_MS);
          await heal?.();
          await scene.untilWhole();
        }),
      );

      await context.test("the owner alone; the others have a view, and it comes back as a new life", (one) =>
        goesOn(one, scene, "the owner alone", async () => {
          const heal = await faults.partitioned(([first = "", ...rest]) => [[first], rest])(scene, owner);
          await sleep(WORK_MS);
          assert.deepEqual((await scene.cluster.view(other))?.hold?.unheard, [owner]);
          await heal?.();
          await scene.untilWhole();
        }),
      );

      await context.test(
        "the hold expires while the owner is isolated: no node takes its roles before it is heard",
        (one) =>
          goesOn(one, scene, "released without the owner", async () => {
            const heal = await faults.partitioned(([first = "", ...rest]) => [[first], rest])(scene, owner);
            await sleep(WORK_MS / 2);
            const output = await scene.cluster.try(other, "cluster", "release");
            assert.match(`${output.stdout}${output.stderr}`, new RegExp(`muster node declare-off ${owner}`));
            await sleep(WORK_MS / 2);
            assert.equal((await scene.cluster.group(other, "web")).state, "StateUnknown");
            await heal?.();
            await scene.untilWhole();
            await scene.cluster.until(
              "everybody has heard that it is over",
              async () => (await scene.cluster.view(other))?.hold === null,
            );
          }),
      );

      await context.test("after it, a lost node loses its roles as ever", (one) =>
        scene
          .scenario(one, {
            name: "alone after a hold",
            on: "owner",
            fault: faults.partitioned(([first = "", ...rest]) => [[first], rest]),
            expect: "moves",
          })
          .then(() => undefined),
      );
    });
  });
});
