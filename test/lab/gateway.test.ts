import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { nowMs } from "./support/clock.ts";
import { Scene, sleep } from "./support/scene.ts";

/** The client acts as the gateway of its network. */
const GATEWAY = "10.77.0.250";
/** Longer than it takes to find out that nothing answers, and for a role to leave after that. */
const WATCH_MS = 12_000;

describe("two nodes do not hear each other on the network of the clients", () => {
  test("the role goes where the gateway answers, and stays when it answers no node", async (context) => {
    await Scene.with({ hosts: 2 }, async (scene) => {
      const { lab, cluster } = scene;
      for (const host of lab.hosts) {
        const { code, stderr } = await host.run(["ip", "route", "add", "default", "via", GATEWAY, "dev", "eth0"]);
        assert.equal(code, 0, stderr);
      }
      await scene.untilWhole();
      const owner = await scene.owner();
      const epoch = (await cluster.view(owner))?.epoch;
      const before = scene.client.lastReply!.generation!;
      const cutAtMs = nowMs();
      await lab.cut(owner, { network: "net0" });
      await scene.untilServed({ sinceMs: cutAtMs, above: before });
      context.diagnostic(`answered again ${((nowMs() - cutAtMs) / 1_000).toFixed(1)} s after the cut`);
      assert.notEqual(await scene.owner(), owner);
      await lab.heal(owner);
      await scene.untilWhole();

      const second = (await cluster.group("n1", "web")).ownerNode;
      for (const name of scene.names) await lab.cut(name, { network: "net0" });
      await sleep(WATCH_MS);
      assert.equal((await cluster.group("n1", "web")).ownerNode, second);
      assert.equal((await cluster.view(owner))?.epoch, epoch, "no node has left the view");
      await lab.heal();
      await scene.untilServed({ sinceMs: nowMs() });
    });
  });
});
