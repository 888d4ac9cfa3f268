import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { IS_SAMPLE, sampleOf } from "../support/sample.ts";
import { nowMs } from "./support/clock.ts";
import { MOMENTS, whatIsSeen, withPlaces } from "./support/moments.ts";
import type { Moment } from "./support/moments.ts";
import { Scene, sleep } from "./support/scene.ts";

/**
 * What administrators see in bad moments, on every node, word by word. `UPDATE_GOLDEN=1` regenerates the texts: review
 * them as an on-call administrator would read them. The table of the troubleshooting page is made from them.
 */

const goldenOf = ({ name }: Moment): string => fileURLToPath(new URL(`./moments/${name}.txt`, import.meta.url));
const DISK_BYTES = 64 * 1024 * 1024;
/** When a golden text is written, all has come to rest. */
const REST_MS = 12_000;
const POLL_MS = 500;
/** Commands cost a busy machine more than anything else here: without a change nodes are asked as rarely as this. */
const RECHECK_MS = 4_000;
const PATIENCE_MS = 90_000;
const isWriting = process.env["UPDATE_GOLDEN"] !== undefined;
const only = process.env["MOMENTS"]?.split(",");
const chosen = only === undefined ? MOMENTS : MOMENTS.filter(({ name }) => only.includes(name));
/** Clusters that mostly wait run side by side. A run that covers some moments has one. */
const CLUSTERS = IS_SAMPLE ? 1 : Math.min(2, Math.ceil(chosen.length / 4));
if (CLUSTERS > 1) process.env["MUSTER_SHARED_PROCESSORS"] = "1";

/** The longest first. A forced removal comes last, because it leaves a reminder in `status`. */
const rankOf = ({ name, restMs = REST_MS }: Moment): number => (name === "evicted-machine" ? 0 : restMs);

async function run(scene: Scene, moment: Moment): Promise<void> {
  const file = goldenOf(moment);
  const sinceMs = Date.now();
  const undo = await moment.begin(scene, moment.on ?? "n3");
  try {
    if (isWriting) {
      await sleep(moment.restMs ?? REST_MS);
      return writeFileSync(file, await whatIsSeen(scene, moment, sinceMs));
    }
    assert.ok(existsSync(file), `${moment.name} has no golden text`);
    const wanted = readFileSync(file, "utf8");
    const endMs = Date.now() + PATIENCE_MS;
    while ((await whatIsSeen(scene, moment, sinceMs, wanted)) !== wanted) {
      // What is on its way to this moment is not it yet.
      if (Date.now() > endMs) return assert.equal(await whatIsSeen(scene, moment, sinceMs), wanted);
      await untilChanged(scene);
    }
  } finally {
    await undo?.();
  }
}

/** Waits briefly until the output of any node changes. Not every fault changes it. */
async function untilChanged({ cluster, names }: Scene): Promise<void> {
  const messageOf = async (): Promise<string> => {
    const views = await Promise.all(names.map((name) => cluster.view(name)));
    return withPlaces(JSON.stringify(views.map((view) => view && [view.state, view.nodesUp, view.problems])));
  };
  const before = await messageOf();
  const endMs = Date.now() + RECHECK_MS;
  do await sleep(POLL_MS);
  while (Date.now() < endMs && (await messageOf()) === before);
}

/** Restores a healthy cluster first. */
async function runAll(context: TestContext, scene: Scene, moments: Moment[]): Promise<void> {
  const { cluster } = scene;
  // Where roles go, and who gives up its vote, is the same each time.
  await cluster.muster("n1", "cluster", "set", "LowerQuorumPriorityNodeID=2");
  for (let moment = moments.shift(); moment !== undefined; moment = moments.shift()) {
    const { name } = moment;
    const fromMs = nowMs();
    await scene.untilWhole();
    // A node that was evicted is no longer listed.
    for (const role of ["web", "batch"])
      await cluster.api("n1").send("PATCH", `/v1/groups/${role}`, { body: { preferredOwners: ["n1", "n2", "n3"] } });
    await scene.moveTo("n1");
    if ((await cluster.group("n1", "batch")).ownerNode !== "n1")
      await cluster.muster("n1", "role", "move", "batch", "--to", "n1");
    // Networks and findings take longer than nodes and roles.
    await cluster.until("all is healthy", async () => (await cluster.view("n1"))?.problems.length === 0);
    context.diagnostic(`${name}: all was well after ${((nowMs() - fromMs) / 1_000).toFixed(1)} s`);
    await context.test(name, () => run(scene, moment));
  }
}

describe("bad moments", { concurrency: CLUSTERS }, () => {
  let waiting: Moment[] | null = null;
  // To make a cluster takes all of a machine: one after the other.
  let isMade = Promise.resolve();
  for (let number = 0; number < CLUSTERS; number++)
    test(`what is seen on every node, cluster ${number + 1}`, async (context) => {
      // Each free cluster takes the next one.
      waiting ??= (only === undefined ? sampleOf(chosen) : chosen).toSorted(
        (left, right) => rankOf(right) - rankOf(left),
      );
      const before = isMade;
      const { promise, resolve } = Promise.withResolvers<void>();
      isMade = promise;
      await before;
      try {
        await Scene.with({ hosts: 3, diskBytes: DISK_BYTES }, async (scene) => {
          resolve();
          await runAll(context, scene, waiting!);
        });
      } finally {
        resolve();
      }
    });
});
