import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterState } from "../../../src/core/index.ts";
import { UnitWatch } from "../../../src/service/checks/unit-watch.ts";

test("a service that runs without the cluster is named, on nodes that may run it", async () => {
  const resource = (ServiceName: string, possibleOwners: readonly number[] | null, more: object = {}): object => ({
    type: "Generic Service",
    possibleOwners,
    privateProperties: { ServiceName, ...more },
  });
  const resources = new Map([
    ["r1", resource("web", null)],
    ["r2", resource("elsewhere", [2])],
    ["r3", resource("cache", [1, 2], { StopOtherCopies: 1 })],
    ["r4", { type: "Generic Application", possibleOwners: null, privateProperties: {} }],
  ]);
  const asked: [string, boolean][] = [];
  const ran: string[] = [];
  let isFixed = false;
  const watch = new UnitWatch({
    self: { id: 1, name: "n1" },
    state: () => ({ tables: { resources } }) as unknown as ClusterState,
    beside: async (unit, stops) => {
      asked.push([unit, stops]);
      if (unit !== "web.service" || isFixed) return null;
      const text = "web.service runs without the cluster. Leave it to the cluster: …";
      return { text, commands: [["systemctl", "disable", "--now", unit]] };
    },
    run: async (words) => {
      ran.push(words.join(" "));
      isFixed = true;
    },
  });
  const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  assert.equal(watch.problem, "");
  watch.tick(0);
  await settled();
  assert.deepEqual(asked, [
    ["web.service", false],
    ["cache.service", true],
  ]);
  assert.equal(watch.problem, "On n1, web.service runs without the cluster. Leave it to the cluster: ….");
  watch.tick(1_000);
  await settled();
  assert.equal(asked.length, 2, "not more often than needed");

  const commands = ["systemctl disable --now web.service"];
  assert.deepEqual(await watch.fix({ units: [], dryRun: true }), { node: "n1", commands, problems: [] });
  assert.deepEqual(ran, [], "a dry run changes nothing");
  assert.deepEqual(await watch.fix({ units: ["cache"], dryRun: false }), { node: "n1", commands, problems: [] });
  assert.deepEqual(ran, commands);
  watch.tick(2_000);
  await settled();
  assert.equal(watch.problem, "", "it looks again at once");
  isFixed = false;
  resources.clear();
  watch.tick(60_000);
  await settled();
  assert.equal(watch.problem, "");
});
