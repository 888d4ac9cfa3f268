import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { NodeView } from "../../src/model/views.ts";
import { longestOutageMs } from "./support/answers.ts";
import { nowMs } from "./support/clock.ts";
import type { LabCluster } from "./support/cluster.ts";
import { Scene, sleep } from "./support/scene.ts";

/** Longer than it takes corosync to call a link down, and than a node is detected as failed. */
const WATCH_MS = 4_000;
/** A role that moves is away for longer. */
const OUTAGE_MS_MAX = 900;

/** Those that corosync has to the other nodes; a "-" behind one that does not work. */
async function linksOf(cluster: LabCluster, name: string): Promise<string> {
  let text = "";
  for await (const piece of cluster.api(name).text("/metrics", {})) text += piece;
  return [...text.matchAll(/^muster_engine_link_up\{.*link="(\d)".*\} (\d)/gm)]
    .map(([, link, isUp]) => `${link}${isUp === "1" ? "" : "-"}`)
    .sort()
    .join();
}

describe("links and addresses of nodes change while roles run", () => {
  test("no role and no view notices", async (context) => {
    await Scene.with({ hosts: 3 }, async (scene) => {
      const { cluster, lab } = scene;
      await scene.untilWhole();
      // n2 will lose the network of the clients: a role there would move, and rightly so.
      await scene.moveTo("n1");
      const owner = await scene.owner();
      const before = { epoch: (await cluster.view("n1"))?.epoch, generation: scene.client.lastReply!.generation };
      const fromMs = nowMs();
      const ip = async (host: string, ...args: readonly string[]): Promise<void> => {
        const { code, stderr } = await lab.host(host).run(["ip", ...args]);
        assert.equal(code, 0, stderr);
      };
      const addressesOf = async (name: string): Promise<readonly string[]> =>
        (await cluster.nodes("n1")).find((node: NodeView) => node.name === name)!.addresses;
      const untilLinks = (links: readonly number[]): Promise<void> => {
        let seen: readonly string[] = [];
        return cluster.until(
          `all nodes use the links ${links.join()} only`,
          async () => {
            seen = await Promise.all(scene.names.map((name) => linksOf(cluster, name)));
            return seen.every((one) => one === [...links, ...links].sort().join());
          },
          () => JSON.stringify(seen),
        );
      };
      const unnoticed = async (what: string): Promise<void> => {
        await sleep(WATCH_MS);
        assert.equal((await cluster.view("n1"))?.epoch, before.epoch, `${what}: the view changed`);
        await scene.untilServed({ sinceMs: nowMs() });
        assert.equal(scene.client.lastReply!.generation, before.generation, `${what}: the role moved`);
        context.diagnostic(
          `${what}: no answer for ${longestOutageMs(scene.client.answers, fromMs, nowMs()).toFixed(0)} ms`,
        );
      };

      await untilLinks([0, 1]);
      await cluster.muster("n1", "network", "unlink", "Network 1");
      await untilLinks([1]);
      await unnoticed("the first link is removed");
      assert.equal((await cluster.refused("n1", "network", "unlink", "Network 2")).code, "MUSTER_ONLY_LINK");

      const renumber = ["node", "set", "n2", "--addresses", "10.78.0.22"];
      assert.match((await cluster.refused("n1", ...renumber)).message, /n2 does not have 10\.78\.0\.22/);
      // As systemd sets it: otherwise the kernel removes the second address of a subnet with the first.
      for (const host of lab.hosts) await host.run(["sysctl", "-w", "net.ipv4.conf.all.promote_secondaries=1"]);
      await ip("n2", "address", "add", "10.78.0.22/24", "dev", "eth1");
      await cluster.until(
        "the address is known",
        async () => (await cluster.try("n1", ...renumber, "--dry-run")).code === 0,
      );
      await cluster.muster("n1", ...renumber);
      await untilLinks([2]);
      await ip("n2", "address", "delete", "10.78.0.2/24", "dev", "eth1");
      await unnoticed("the only address of a node is replaced");
      assert.deepEqual(await addressesOf("n2"), ["10.78.0.22"]);

      await cluster.muster("n2", "network", "link", "Network 1");
      await untilLinks([2, 3]);
      await lab.cut("n2", { network: "net1" });
      await unnoticed("a link is added, and the other one is cut");
      await cluster.until("the link that is left is not removed", async () =>
        (await cluster.try("n1", "network", "unlink", "Network 1", "--dry-run")).stderr.includes("n2 would be cut off"),
      );
      await lab.heal("n2");
      assert.ok(longestOutageMs(scene.client.answers, fromMs, nowMs()) < OUTAGE_MS_MAX);

      // A machine that was renumbered while it was off.
      const off = scene.others(owner).find((name) => name !== "n2")!;
      const through = scene.others(off)[0]!;
      const last = off.slice(1);
      await cluster.muster(off, "node", "stop");
      await ip(off, "address", "add", `10.78.0.3${last}/24`, "dev", "eth1");
      await ip(off, "address", "delete", `10.78.0.${last}/24`, "dev", "eth1");
      assert.equal((await cluster.refused(off, "node", "start")).code, "MUSTER_NODE_ADDRESS_MISSING");
      await cluster.muster(through, "node", "set", off, "--addresses", `10.78.0.3${last},10.77.0.${last}`);
      await cluster.muster(off, "node", "start");
      await scene.untilWhole();
    });
  });
});
