import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Profile } from "../../src/model/heartbeat.ts";
import { lossTimes } from "../../src/model/time-limits.ts";
import { sampleOf } from "../support/sample.ts";
import type { Sampled } from "../support/sample.ts";
import { longestOutageMs } from "./support/answers.ts";
import { nowMs } from "./support/clock.ts";
import * as faults from "./support/faults.ts";
import { Scene, sleep } from "./support/scene.ts";
import type { Fault } from "./support/scene.ts";
import { Witnesses } from "./support/witnesses.ts";
import type { Kind } from "./support/witnesses.ts";

/** Two nodes and a witness: whatever happens to the standby, the owner's programs keep running. */

interface Loss extends Sampled {
  readonly name: string;
  readonly fault: Fault;
  readonly witness: Kind;
  readonly profile: Profile;
}

/** As systemd does. The new service is there before the owner has detected the loss of the old one. */
const serviceRestarted: Fault = async (scene, name) => {
  await faults.corosyncKilled(scene, name);
  await faults.serviceKilled(scene, name);
  await scene.untilWhole();
  return null;
};

const corosyncHangs: Fault = async (scene, name) => {
  const undo = await faults.corosyncStopped(scene, name);
  return async () => {
    await scene.cluster.until("an event reports the restart of corosync", async () =>
      (await scene.cluster.try(name, "events")).stdout.includes(`corosync on ${name} was running`),
    );
    await undo?.();
  };
};

const APART = { name: "only the links between the two fail", fault: faults.cutFromOne, witness: "daemon" } as const;

const LOSSES: readonly Loss[] = [
  // Once for each owner.
  { ...APART, profile: "standard" },
  { ...APART, profile: "standard" },
  { name: "its corosync is killed", fault: faults.corosyncKilled, witness: "daemon", profile: "standard" },
  { name: "its corosync hangs", fault: corosyncHangs, witness: "daemon", profile: "standard" },
  { name: "its service hangs", fault: faults.serviceStopped, witness: "daemon", profile: "standard" },
  { name: "it loses power", fault: faults.poweredOff, witness: "daemon", profile: "standard" },
  { name: "it loses power", fault: faults.poweredOff, witness: "cloud", profile: "standard" },
  { name: "it loses power", fault: faults.poweredOff, witness: "fileShare", profile: "standard" },
  { name: "it loses power", fault: faults.poweredOff, witness: "fileShare", profile: "slow" },
  { name: "it loses power", fault: faults.poweredOff, witness: "cloud", profile: "slow" },
  { name: "it loses power", fault: faults.poweredOff, witness: "daemon", profile: "slow", isSampled: true },
  { ...APART, profile: "slow" },
  { ...APART, profile: "slow" },
  { name: "it is cut off", fault: faults.cutOff, witness: "daemon", profile: "slow" },
  { name: "it is paused", fault: faults.paused, witness: "daemon", profile: "slow" },
  { name: "its corosync is killed", fault: faults.corosyncKilled, witness: "daemon", profile: "slow", isSampled: true },
  { name: "its service restarts", fault: serviceRestarted, witness: "daemon", profile: "slow" },
];

/** Puts both roles on the owner. */
async function gather(scene: Scene, owner: string): Promise<void> {
  await scene.untilWhole();
  await scene.moveTo(owner);
  if (scene.lastBeat.node === owner) return;
  await scene.through((api) => api.send("POST", "/v1/groups/batch/move", { body: { node: owner } }));
  await scene.cluster.until(`batch runs on ${owner}`, async () => scene.lastBeat.node === owner);
}

async function run(context: TestContext, scene: Scene, { fault }: Loss, owner: string): Promise<void> {
  await gather(scene, owner);
  const { copyId } = scene.lastBeat;
  const { generation } = scene.client.lastReply!;
  const fromMs = nowMs();
  const undo = await fault(scene, scene.others(owner)[0]!);
  await sleep(lossTimes(scene.tokenMs).detectionMs);
  await scene.untilServed({ sinceMs: nowMs() });
  await undo?.();
  await scene.untilWhole();
  const wholeMs = nowMs();
  await scene.cluster.until("batch runs", async () => scene.lastBeat.atMs > wholeMs);
  context.diagnostic(`no answer for ${longestOutageMs(scene.client.answers, fromMs, nowMs()).toFixed(0)} ms`);
  assert.equal(scene.lastBeat.copyId, copyId, "the owner's program was restarted");
  assert.equal(scene.client.lastReply!.generation, generation, "the owner lost its address");
}

for (const [profile, losses] of Map.groupBy(sampleOf(LOSSES), (loss) => loss.profile))
  test(`the loss of the standby never stops the roles of the owner: profile ${profile}`, (context) =>
    Scene.with({ hosts: 2, profile }, (scene) =>
      Witnesses.with(scene, async (witnesses) => {
        let witness: Kind = "none";
        for (const [at, loss] of losses.entries()) {
          await scene.untilWhole();
          if (loss.witness !== witness) await witnesses.use((witness = loss.witness));
          // The node with the lower number proposes views, so both take turns.
          const owner = scene.names[at % 2]!;
          await context.test(`${loss.name}, witness ${witness}`, (inner) => run(inner, scene, loss, owner));
        }
      }),
    ));
