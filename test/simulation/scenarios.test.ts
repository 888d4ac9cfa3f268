import assert from "node:assert/strict";
import { test } from "node:test";
import { LINEAGE_KEY } from "../../src/consensus/node/recovery.ts";
import { checkSafety } from "../support/safety.ts";
import { createAddress, createProgram, FENCED } from "./administrator.ts";
import { loseCopy, restoreOld } from "./copies.ts";
import { crashAndRestart, forceQuorum, pauseHost } from "./faults.ts";
import { simulateScenario } from "./kinds.ts";
import type { FixedScenario } from "./kinds.ts";
import type { Bug } from "./nlb/bugs.ts";
import { runNlbScenario } from "./nlb/run.ts";
import type { NlbScenario } from "./nlb/run.ts";
import { web } from "./nlb/world.ts";
import type { NlbWorld } from "./nlb/world.ts";

/** Fixed scenarios for clusters, the log and load balancing. To add one, see docs/testing.md, "The hunt". */

/** They vary clocks and latencies only. A scenario must pass with any seed. */
const SEEDS = [1, 2, 3];

const THREE_NODES: FixedScenario["mode"] = {
  nodes: 3,
  witness: null,
  dynamicQuorum: true,
  withoutWeight: [],
  lowerQuorumPriorityNode: 0,
  takeoverWaitMs: 700,
};

/** `reaches` is a rule in the simulator's coverage: it shows that the scenario still does what its name claims. */
const CLUSTER: Readonly<Record<string, FixedScenario & { readonly reaches: string }>> = {
  "two nodes lose each other, and the witness decides": {
    mode: {
      nodes: 2,
      witness: "fileShare",
      dynamicQuorum: true,
      withoutWeight: [],
      lowerQuorumPriorityNode: 0,
      takeoverWaitMs: 700,
    },
    commands: [
      { verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath: "/witness" } } },
      { verb: "group.create", name: "web" },
      createAddress("web"),
      createProgram("web", {}),
      { verb: "group.online", group: "web" },
    ],
    reaches: "claim won",
    script({ scheduler, network }) {
      scheduler.after(5_000, () => {
        network.cut(1, 2);
        network.cut(2, 1);
      });
    },
  },
  "a lazy write fails, and no other write follows until the disk is repaired": {
    mode: THREE_NODES,
    commands: [],
    reaches: "failed lazy write outlasts the faults",
    script(world) {
      const { scheduler } = world;
      const { disk } = world.slots[0]!;
      // After the load has stopped, because any update would reveal the failure at once.
      const whenCalm = (): void => {
        if (!world.isCalm) return scheduler.after(100, whenCalm);
        scheduler.after(1_000, () => {
          disk.refuses = "full";
          disk.writeLazily({ metadata: {} });
        });
        scheduler.after(1_100, () => (disk.refuses = null));
      };
      whenCalm();
    },
  },
  "the forced node's copy is the only one, while the others know newer votes": {
    mode: { ...THREE_NODES, nodes: 5 },
    commands: [],
    reaches: "only copy of a forced start is kept",
    script(world) {
      const { scheduler, network, slots } = world;
      const forced = slots[0]!;
      scheduler.after(2_000, () => {
        for (const { node } of slots.slice(1)) {
          network.cut(forced.node, node);
          network.cut(node, forced.node);
        }
      });
      // The others change the votes more often than the forced start does.
      for (const [position, slot] of slots.slice(2).entries())
        scheduler.after(3_500 + position * 1_500, () => {
          world.crash(slot);
          scheduler.after(700, () => world.start(slot));
        });
      scheduler.after(9_000, () => forceQuorum(world, forced));
      scheduler.after(11_500, () => loseCopy(world, forced));
    },
  },
  "the forced node's copy is the only one, and the node has not become active": {
    mode: THREE_NODES,
    commands: [],
    reaches: "only copy of a forced start is kept",
    script(world) {
      const { scheduler, slots } = world;
      const forced = slots[0]!;
      const restore = (): void => {
        if (!(LINEAGE_KEY in forced.disk.durable.metadata)) return scheduler.after(0.01, restore);
        world.crash(forced);
        // Keeps the node down until the backup is restored.
        forced.disk.refuses = "errors";
        restoreOld(world, forced);
      };
      scheduler.after(3_000, () => {
        forceQuorum(world, forced);
        restore();
      });
    },
  },
};

/** `finds` is a deliberate bug that must fail the scenario: it shows that the scenario still reaches its rule. */
const BALANCING: Readonly<Record<string, NlbScenario & { readonly finds: Bug }>> = {
  "a member changes sides while its former neighbour is suspended": {
    hosts: 3,
    rules: [web("none", 0)],
    finds: "no hold for a lost member",
    script(world) {
      const { scheduler, computers: hosts, cuts } = world;
      scheduler.after(3_000, () => isolate(world, 1));
      scheduler.after(3_550, () => (hosts[1]!.agent!.pausedUntilMs = 3_950));
      scheduler.after(3_800, () => cuts.clear());
      scheduler.after(3_920, () => isolate(world, 2));
    },
  },
};

function isolate({ cuts, computers: hosts }: NlbWorld, host: number): void {
  for (const { id } of hosts) if (id !== host) cuts.add(`${id}>${host}`).add(`${host}>${id}`);
}

for (const [name, scenario] of Object.entries(CLUSTER))
  for (const kind of ["cluster", "log"] as const)
    test(`${kind}: ${name}`, () => {
      for (const seed of SEEDS) {
        const { error, coverage } = simulateScenario(kind, scenario, seed);
        checkSafety("simulation", () => assert.equal(error, null, `${name}, seed ${seed}: ${error?.message}`));
        assert.ok(scenario.reaches in coverage, `seed ${seed} did not reach '${scenario.reaches}'`);
      }
    });

test("cluster: a role that kept running during a hold does not wait for its start order again", () => {
  let isReached = false;
  const scenario: FixedScenario = {
    mode: THREE_NODES,
    commands: [
      { verb: "group.create", name: "provider" },
      { verb: "group.create", name: "mail" },
      createAddress("mail"),
      { ...createAddress("batch"), group: "mail" },
      { ...createProgram("mail", {}), dependency: "" },
      { verb: "group.online", group: "mail" },
      { verb: "group.set", group: "mail", startsAfter: ["provider"] },
      { verb: "cluster.hold" },
    ],
    script(world, cluster) {
      const { scheduler, slots } = world;
      scheduler.after(6_000, () => {
        for (const monitor of cluster!.monitors.values()) monitor.failOne();
      });
      // All services leave, which loses the run-time state. On hold, their resources keep running.
      scheduler.after(7_000, () => {
        for (const { disk } of slots) disk.refuses = "errors";
      });
      scheduler.after(8_000, () => {
        for (const slot of slots) {
          slot.disk.refuses = null;
          world.start(slot);
        }
      });
      scheduler.after(11_900, () => {
        const { groupRuntime, resourceRuntime, resources } = cluster!.nodes.get(1)!.stateMachine.state.tables;
        const ids = resources.keys();
        const online = ids.filter((id) => resourceRuntime.get(id)?.state === "Online");
        const isWaiting = online.some((id) => groupRuntime.get(resources.get(id)!.group)?.startGate === "waiting");
        isReached ||= isWaiting && online.length < ids.length;
      });
    },
  };
  for (const seed of SEEDS) {
    const { error } = simulateScenario("cluster", scenario, seed);
    checkSafety("simulation", () => assert.equal(error, null, `seed ${seed}: ${error?.message}`));
  }
  assert.ok(isReached, "no seed left the role partly online behind a closed start gate");
});

for (const areOthersRestarted of [false, true])
  test(`cluster: RequireFencing waits for a paused node${areOthersRestarted ? " across restarts" : ""}`, () => {
    const pausedOwner = (settings: object): FixedScenario => ({
      mode: THREE_NODES,
      commands: [
        { verb: "group.create", name: "mail", ...settings },
        { ...createProgram("mail", {}), dependency: "", checkpoints: [] },
        { verb: "group.online", group: "mail" },
      ],
      script(world, cluster) {
        world.scheduler.after(3_000, () => {
          const owner = world.slots.find(({ node }) => node === cluster!.host.running()[0]?.node);
          if (owner === undefined) return;
          pauseHost(world, owner, 8_500);
          const others = world.slots.filter((slot) => slot !== owner);
          if (areOthersRestarted)
            world.scheduler.after(100, () => others.forEach((slot) => crashAndRestart(world, slot)));
        });
      },
    });
    for (const seed of SEEDS) {
      const { error, coverage } = simulateScenario("cluster", pausedOwner(FENCED), seed);
      checkSafety("simulation", () => assert.equal(error, null, `seed ${seed}: ${error?.message}`));
      assert.ok("machine paused" in coverage, `seed ${seed} paused no owner`);
    }
    const overlaps = (seed: number): boolean =>
      "second copy beside a paused machine" in simulateScenario("cluster", pausedOwner({}), seed).coverage;
    assert.ok(SEEDS.some(overlaps), "the scenario no longer makes two copies of a role without the setting");
  });

for (const [name, scenario] of Object.entries(BALANCING))
  test(`nlb: ${name}`, () => {
    for (const seed of SEEDS) {
      const { error } = runNlbScenario(scenario, seed);
      checkSafety("simulation", () => assert.equal(error, null, `${name}, seed ${seed}: ${error}`));
    }
    const isFound = SEEDS.some((seed) => runNlbScenario(scenario, seed, scenario.finds).error !== null);
    assert.ok(isFound, `the scenario no longer finds '${scenario.finds}'`);
  });
