import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { Random } from "../simulation/random.ts";
import { SEED } from "../support/seed.ts";
import { nowMs } from "./support/clock.ts";
import * as faults from "./support/faults.ts";
import { Scene, sleep } from "./support/scene.ts";
import { watchStability } from "./support/stability.ts";

/** A new view comes soon, and costs no healthy node its roles. `ROUNDS=30` cuts more pairs. */

const ROUNDS = Number(process.env["ROUNDS"] ?? 20);
/** docs/design/consensus.md, "Partial connectivity". */
const PROMISED_MS = 15_000;

async function cutPairs(context: TestContext, scene: Scene): Promise<void> {
  const random = new Random(SEED);
  const times: number[] = [];
  // The runner kills a suite in which no test has finished for ten minutes, and all rounds can take longer.
  for (let round = 1; round <= ROUNDS; round++)
    await context.test(`round ${round}`, async (subtest) => {
      subtest.after(() => scene.lab.heal());
      await scene.untilWhole();
      const [a = "", b = "", c = "", d = ""] = random.shuffle([...scene.names]);
      await scene.lab.cut(a, { from: b });
      await scene.lab.cut(c, { from: d });
      times.push((await watchStability(scene.cluster, scene.names, nowMs())).changedMs);
      scene.forget();
    });
  const seconds = times.map((ms) => (ms / 1_000).toFixed(1)).join(" ");
  context.diagnostic(`seconds until the stable view: ${seconds}`);
  assert.ok(Math.max(...times) <= PROMISED_MS, `seed ${SEED}: ${seconds}`);
}

test("five nodes have a stable view soon after two pairs stop reaching each other", (context) =>
  Scene.with({ hosts: 5, evidenceTo: process.env["EVIDENCE"] }, (scene) => cutPairs(context, scene)));

test("corosync is restarted soon if it hangs on all nodes", async (context) => {
  await Scene.with({ hosts: 3 }, async (scene) => {
    const fromMs = nowMs();
    for (const name of scene.names) await faults.corosyncStopped(scene, name);
    await scene.untilWaiting();
    await scene.untilWhole();
    const tookMs = nowMs() - fromMs;
    context.diagnostic(`all roles run again after ${(tookMs / 1_000).toFixed(1)} s`);
    // The roles start after the view, when their takeover waits have elapsed.
    assert.ok(tookMs < 2 * PROMISED_MS, `${tookMs} ms`);
  });
});

test("corosync is restarted if it stays alone while a majority exchanges heartbeats", async () => {
  await Scene.with({ hosts: 3 }, async (scene) => {
    const { lab, names } = scene;
    const first = names.map((name) => lab.host(name).processId("corosync -f"));
    const everywhere = (rules: string) => Promise.all(names.map((name) => lab.host(name).run(["nft", rules])));
    await everywhere(
      "add table inet apart; add chain inet apart input { type filter hook input priority 0; }; " +
        "add rule inet apart input udp dport 5405-5412 drop",
    );
    await scene.cluster.until("every corosync is restarted", async () =>
      names.every((name, at) => lab.host(name).processId("corosync -f") !== first[at]),
    );
    await everywhere("delete table inet apart");
    await scene.untilWhole();
  });
});

test("a node that stalls while another one leaves keeps its roles", async () => {
  await Scene.with({ hosts: 5, profile: "slow" }, async (scene) => {
    await scene.untilWhole();
    const { copyId, node } = scene.lastBeat;
    const [leaving = ""] = scene.others(node).slice(-1);
    const resume = await faults.serviceStopped(scene, node);
    await faults.serviceKilled(scene, leaving);
    // Longer than a newcomer may take, and as long as roles survive a pause.
    await sleep(scene.tokenMs);
    await resume!();
    await scene.untilWhole();
    const wholeMs = nowMs();
    await scene.cluster.until("batch runs", async () => scene.lastBeat.atMs > wholeMs);
    assert.equal(scene.lastBeat.copyId, copyId);
  });
});
