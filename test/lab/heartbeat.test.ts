import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import type { Plan } from "../../src/model/explanations.ts";
import type { HeartbeatView } from "../../src/model/heartbeat.ts";
import type { LeaseView } from "../../src/model/views.ts";
import { longestOutageMs } from "./support/answers.ts";
import { nowMs } from "./support/clock.ts";
import * as faults from "./support/faults.ts";
import { Scene, sleep } from "./support/scene.ts";

/**
 * The heartbeat properties at run time: the token of all nodes changes, and with it every lease, while a client asks
 * all the time.
 */

const RUNTIME_TOKEN = "runtime.config.totem.token";
/** All hosts of the lab share the processors: where services start beside it, a program waits for its turn. */
const BUSY_MS = 1_000;
/** After the last step of a change. */
const WATCH_MS = 3_000;

/** The token timeout as reported by corosync's own tool. */
async function corosyncToken(scene: Scene, name: string): Promise<number> {
  const { stdout } = await scene.lab.host(name).run(["corosync-cmapctl", "-g", RUNTIME_TOKEN]);
  return Number(/= (\d+)/.exec(stdout)?.[1] ?? Number.NaN);
}

/** Until every node and its corosync act by this token, and then until no node waits by the former one. */
async function untilFollowed(scene: Scene, tokenMs: number): Promise<void> {
  let seen: unknown;
  const explain = (): string => JSON.stringify(seen);
  const leases = (): Promise<LeaseView[]> =>
    Promise.all(scene.names.map((name) => scene.cluster.api(name).get<LeaseView>("/v1/lease")));
  await scene.cluster.until(
    `all leases and all corosyncs have a token of ${tokenMs} ms`,
    async () => {
      const now = (await leases()).map((lease) => lease.tokenMs);
      const engines = await Promise.all(scene.names.map((name) => corosyncToken(scene, name)));
      seen = { now, engines };
      return [...now, ...engines].every((one) => one === tokenMs);
    },
    explain,
  );
  await scene.cluster.until(
    "nobody is waited for by the former token",
    async () => {
      const now = await leases();
      seen = now.map((lease) => lease.waitingTokenMs);
      return now.every((lease) => lease.waitingTokenMs === tokenMs && lease.leaseMs === Math.ceil(1.5 * tokenMs));
    },
    explain,
  );
}

/** How often a lease has run out and was renewed later, on each node: nothing that runs there answered meanwhile. */
function gapsOfLeases(scene: Scene): Promise<number[]> {
  return Promise.all(
    scene.names.map(async (name) => (await scene.cluster.api(name).get<LeaseView>("/v1/lease")).reopened),
  );
}

/** Sets properties as an administrator does, and nothing may be interrupted by it. */
async function change(
  context: TestContext,
  scene: Scene,
  properties: readonly string[],
  tokenMs: number,
): Promise<void> {
  const [name = ""] = scene.names;
  const gaps = await gapsOfLeases(scene);
  const fromMs = nowMs();
  const before = scene.client.lastReply!.generation;
  const output = await scene.cluster.try(name, "cluster", "set", ...properties);
  assert.match(`${output.stdout}${output.stderr}`, new RegExp(`\\b${tokenMs} ms`));
  await untilFollowed(scene, tokenMs);
  const settledMs = nowMs() - fromMs;
  await sleep(WATCH_MS);
  const outageMs = longestOutageMs(scene.client.answers, fromMs, nowMs());
  assert.deepEqual(await gapsOfLeases(scene), gaps, "no lease ran out");
  assert.ok(outageMs < BUSY_MS, `no answer for ${outageMs.toFixed(0)} ms`);
  assert.equal(scene.client.lastReply!.generation, before, "the role was not interrupted");
  scene.check();
  context.diagnostic(
    `${properties.join(" ")}: token ${tokenMs} ms, settled after ${(settledMs / 1_000).toFixed(1)} s, ` +
      `no answer for ${outageMs.toFixed(0)} ms at most`,
  );
}

describe("the heartbeat properties", () => {
  test("three nodes, profile standard", async (context) => {
    await Scene.with({ hosts: 3, profile: "standard" }, async (scene) => {
      const [name = "", second = "", third = ""] = scene.names;
      await scene.untilWhole();
      await scene.owner();

      await context.test("a dry run prints the consequences, and a value out of range is refused by name", async () => {
        const plan = await scene.cluster.json<Plan>(name, "cluster", "set", "SameSubnetThreshold=20", "--dry-run");
        assert.equal(plan.heartbeat?.tokenMs, 9_090);
        assert.match(plan.notes.join(" "), /\b20\d+ ms .*\b9090 ms.* was 1\.1 s/);
        const { message } = await scene.cluster.refused(name, "cluster", "set", "SameSubnetThreshold=2");
        assert.match(message, /SameSubnetThreshold/);
        const bounded = await scene.cluster.json<Plan>(
          name,
          "cluster",
          "set",
          "SameSubnetDelay=2s",
          "SameSubnetThreshold=120",
          "--dry-run",
        );
        assert.deepEqual([bounded.heartbeat?.tokenMs, bounded.heartbeat?.boundedFromMs], [60_000, 109_090]);
        assert.equal(
          (await scene.cluster.json<{ readonly heartbeat: HeartbeatView }>(name, "cluster", "show")).heartbeat.inForce
            .tokenMs,
          500,
        );
      });

      // No token is so short that a busy machine loses a node by itself.
      for (const [properties, tokenMs] of [
        [["SameSubnetDelay=500ms", "SameSubnetThreshold=6"], 1_363],
        [["SameSubnetThreshold=12"], 2_727],
        [["SameSubnetThreshold=6"], 1_363],
        [["SameSubnetDelay=1s", "SameSubnetThreshold=20"], 9_090],
        [["SameSubnetDelay=500ms", "SameSubnetThreshold=6"], 1_363],
      ] as const)
        await context.test(`${properties.join(" ")}: a token of ${tokenMs} ms`, (inner) =>
          change(inner, scene, properties, tokenMs),
        );

      await context.test("a node that was away takes the token from the log", async () => {
        if ((await scene.owner()) === third) await scene.moveTo(second);
        const away = (await scene.owner()) === third ? second : third;
        await scene.lab.powerOff(away);
        await scene.cluster.untilUp(name, 2);
        await scene.cluster.muster(name, "cluster", "set", "SameSubnetThreshold=4");
        await scene.lab.powerOn(away);
        await scene.untilWhole();
        await untilFollowed(scene, 909);
      });

      await context.test("and then the owner loses power", (inner) =>
        scene
          .scenario(inner, { name: "the owner loses power", on: "owner", fault: faults.poweredOff, expect: "moves" })
          .then(() => undefined),
      );
      await context.test("the way back while the role is served", (inner) =>
        change(inner, scene, ["SameSubnetThreshold=6"], 1_363),
      );
    });
  });
});
