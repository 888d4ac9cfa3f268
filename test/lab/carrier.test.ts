import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ClusterEvent } from "../../src/model/events.ts";
import * as faults from "./support/faults.ts";
import { Scene, sleep } from "./support/scene.ts";
import type { Fault } from "./support/scene.ts";

const flaps: Fault = async (scene, name) => {
  for (let flap = 0; flap < 4; flap++) {
    const undo = await faults.unplugged(scene, name);
    await undo?.();
    await sleep(200);
  }
  return null;
};

describe("the owner loses a carrier", () => {
  test("only a loss that lasts, where the clients are, moves its role", async (context) => {
    await Scene.with({ hosts: 3 }, async (scene) => {
      // A token of almost two seconds: a busy machine takes its time to put a cable back.
      await scene.cluster.muster("n1", "cluster", "set", "SameSubnetDelay=400ms", "SameSubnetThreshold=10");
      const failures = async (): Promise<readonly string[]> =>
        (await scene.cluster.json<readonly ClusterEvent[]>("n1", "events", "--role", "web", "--level", "warning"))
          .map(({ text }) => text)
          .filter((text) => text.startsWith("Resource 'address' failed"));
      const run = (name: string, fault: Fault, expect: "stays" | "moves"): Promise<unknown> =>
        scene.scenario(context, { name, on: "owner", fault, expect, isUnnoticed: true });

      await run("short flaps", flaps, "stays");
      await run("the other link", faults.unpluggedOnSecond, "stays");
      assert.deepEqual(await failures(), []);

      await run("the link of the clients", faults.unplugged, "moves");
      assert.match((await failures())[0] ?? "", /which has a failed adapter/);
    });
  });
});
