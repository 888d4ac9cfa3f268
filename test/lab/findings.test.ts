import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { standardNetworks } from "../../src/lab/plan.ts";
import { EventCatalogue } from "../../src/model/events.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { HealthLevel } from "../../src/model/health.ts";
import { LabCluster } from "./support/cluster.ts";
import { datagramsBlocked } from "./support/faults.ts";
import { Scene } from "./support/scene.ts";
import { withLab } from "./support/with-lab.ts";

const MUSTER = fileURLToPath(new URL("../../bin/muster.js", import.meta.url));
// Its corosyncs must ask for real-time priority. They do not spin, because no node is cut off from only one other.
delete process.env["MUSTER_SHARED_PROCESSORS"];

/** What one node finds wrong with itself is known on all: real firewalls, real shares. */
describe("what a node finds wrong with itself", () => {
  test("a closed port and a share that is not shared are known on every node, and so is their end", async (context) => {
    await Scene.with({ hosts: 3 }, async (scene) => {
      const { cluster, lab } = scene;
      const names = lab.hosts.map(({ name }) => name);
      let last = "";
      const all = async (pattern: RegExp | null, ...levels: readonly HealthLevel[]): Promise<boolean> => {
        const seen = await Promise.all(names.map((name) => cluster.view(name)));
        last = JSON.stringify(seen.map((view) => view?.health ?? "no answer"));
        return seen.every((view) => {
          const texts = (view?.health.broken ?? []).map(({ text }) => text).join("\n");
          return (
            levels.includes(view?.health.level as HealthLevel) &&
            (pattern === null ? texts === "" : pattern.test(texts))
          );
        });
      };
      const untilReported = (what: string, holds: () => Promise<boolean>): Promise<void> =>
        cluster.until(what, holds, () => last);
      await untilReported("nothing is broken", () => all(null, "well", "atRisk"));

      await context.test("a firewall without the port for datagrams", async () => {
        const repair = await datagramsBlocked(scene, "n3");
        await untilReported("all know it", () => all(/do not reach n3[^\n]*3344/, "broken"));
        const events = await cluster.api("n1").get<ClusterEvent[]>("/v1/events?level=warning");
        assert.ok(events.some(({ code, node }) => code === EventCatalogue.NodeProblem.code && node === "n3"));
        await repair?.();
        await untilReported("it is over", () => all(null, "well", "atRisk"));
      });

      await context.test("real-time priority that the system refuses", async () => {
        const start = async (...before: readonly string[]): Promise<void> => {
          await cluster.muster("n3", "node", "stop");
          const { code, stderr } = await lab.host("n3").run([...before, process.execPath, MUSTER, "node", "start"]);
          assert.equal(code, 0, stderr);
          await cluster.untilUp("n1", names.length);
        };
        await start("setpriv", "--bounding-set=-sys_nice", "--inh-caps=-sys_nice");
        await untilReported("all know it", () => all(/refused real-time priority to corosync and its lease/, "broken"));
        assert.match(await cluster.muster("n1", "node", "show", "n3"), /add the capability SYS_NICE/);
        await start();
        await untilReported("it is over", () => all(null, "well", "atRisk"));
      });

      await context.test("a witness on a directory that each node has for itself", async () => {
        for (const name of names) await lab.host(name).run(["mkdir", "-p", "/var/lib/witness"]);
        await cluster.muster("n1", "witness", "set", "fileShare", "SharePath=/var/lib/witness");
        await untilReported("all know it", () => all(/does not see what other nodes wrote to the witness/, "broken"));
        await cluster.muster("n1", "witness", "remove");
        await untilReported("it is over", () => all(null, "well", "atRisk"));
      });
    });
  });

  test("one network only is a risk, until that is accepted", async () => {
    await withLab({ hosts: 3, networks: standardNetworks(1) }, async (lab) => {
      const cluster = await LabCluster.create(lab);
      const untilLevel = (level: HealthLevel): Promise<void> =>
        cluster.until(`it is ${level}`, async () => (await cluster.view("n1"))?.health.level === level);
      await untilLevel("atRisk");
      assert.match(await cluster.muster("n2", "status"), /only through 'Network 1'.*\n.*muster network link --help/);
      await cluster.muster("n1", "cluster", "set", "AcceptedRisk=yes");
      await untilLevel("well");
    });
  });
});
