import assert from "node:assert/strict";
import { test } from "node:test";
import { describeGroup, describeNode, describeResource, disksComingToRest } from "../../src/core/index.ts";
import { checkSafety } from "../support/safety.ts";
import { askAnyNode } from "./cluster-hooks.ts";
import type { SimulatedCluster } from "./cluster-process.ts";
import { simulateScenario } from "./kinds.ts";
import type { World } from "./world.ts";

/**
 * Two servers with a replicated disk and a witness stop in each order, and one of them boots alone. The log, the votes
 * and the core are real. The model of DRBD fails the run if a write reaches a copy that lacks an earlier one.
 */

/** A device can be 4 s late after each boot. */
const [STOP_MS, BOOT_MS, CHECK_MS] = [8_000, 12_000, 20_000];
const POLL_MS = 20;

class Servers {
  readonly #world: World;
  readonly #cluster: SimulatedCluster;

  constructor(world: World, cluster: SimulatedCluster) {
    this.#world = world;
    this.#cluster = cluster;
  }

  stopRoles(then: () => void): void {
    askAnyNode(this.#world, this.#cluster, [{ verb: "cluster.stop" }]);
    this.#world.scheduler.after(700, then);
  }

  cutPower(...nodes: number[]): void {
    for (const slot of this.#world.slots.filter(({ node }) => nodes.includes(node))) {
      this.#world.crash(slot);
      this.#cluster.powerOff(slot);
    }
  }

  /** As `leaveInGoodOrder` does. */
  shutDown(node: number, then = (): void => undefined): void {
    const name = `n${node}`;
    this.#cluster.command(node, { verb: "node.shutdown", node: name, final: true });
    const poll = (): void => {
      const { state } = this.#cluster.nodes.get(node)!.stateMachine;
      if (!describeNode(state, name).mayStop || disksComingToRest(state, name).length > 0)
        return this.#world.scheduler.after(POLL_MS, poll);
      this.cutPower(node);
      // By then DRBD has noticed it.
      this.#world.scheduler.after(1_700, then);
    };
    this.#world.scheduler.after(POLL_MS, poll);
  }

  /** The state of the disk on a node that is alone, or why it has none. */
  outcome(node: number): string {
    const { replica, stateMachine } = this.#cluster.nodes.get(node)!;
    if (replica.status.phase === "waiting")
      return `no quorum: ${replica.status.reason ?? `it waits for ${replica.status.waitingFor.join()}`}`;
    const isOnline = describeResource(stateMachine.state, "drbd disk").state === "Online";
    return isOnline ? "online" : describeGroup(stateMachine.state, "store").reason.text;
  }
}

const [ONLINE, NO_QUORUM, UNPROVEN] = [/^online$/, /^no quorum: ./, /is down\. DRBD cannot prove .* use-copy/];

/** How they stop, and what is expected of `first` and of `last` when it boots alone. */
const STOPS: Readonly<Record<string, readonly [(it: Servers, first: number, last: number) => void, RegExp, RegExp]>> = {
  "the roles are stopped, and both lose power": [(it) => it.stopRoles(() => it.cutPower(1, 2)), ONLINE, ONLINE],
  "the roles are stopped, and one shuts down after the other": [
    (it, first, last) => it.stopRoles(() => it.shutDown(first, () => it.shutDown(last))),
    NO_QUORUM,
    ONLINE,
  ],
  "one shuts down after the other": [
    (it, first, last) => it.shutDown(first, () => it.shutDown(last)),
    NO_QUORUM,
    ONLINE,
  ],
  "one shuts down, and the other loses power": [
    (it, first, last) => it.shutDown(first, () => it.cutPower(last)),
    NO_QUORUM,
    ONLINE,
  ],
  "both lose power under a running role": [(it) => it.cutPower(1, 2), UNPROVEN, UNPROVEN],
};

function afterBoot(stop: (servers: Servers) => void, node: number, dynamicQuorum: boolean): string {
  let outcome = "";
  const mode = {
    nodes: 2,
    witness: "fileShare",
    withoutWeight: [],
    lowerQuorumPriorityNode: 0,
    takeoverWaitMs: 0,
  } as const;
  const script = (world: World, cluster?: SimulatedCluster): void => {
    const servers = new Servers(world, cluster!);
    const { scheduler, slots } = world;
    const witness = { kind: "fileShare", properties: { SharePath: "/witness" } } as const;
    scheduler.after(1_500, () => askAnyNode(world, cluster!, [{ verb: "quorum.set", witness }]));
    scheduler.after(STOP_MS, () => {
      assert.equal(servers.outcome(1), "online");
      stop(servers);
    });
    scheduler.after(BOOT_MS, () => {
      assert.ok(
        slots.every(({ process }) => process === null),
        "both are off",
      );
      world.start(slots[node - 1]!);
    });
    // A node that the witness has refused tries again from time to time.
    const check = (): void => {
      if (slots[node - 1]!.process!.status.phase === "forming") scheduler.after(POLL_MS, check);
      else outcome = servers.outcome(node);
    };
    scheduler.after(CHECK_MS, check);
  };
  const { error } = simulateScenario(
    "disks",
    { mode: { ...mode, dynamicQuorum }, commands: [], faultsMs: CHECK_MS + 1_000, script },
    1,
  );
  checkSafety("simulation", () => assert.equal(error, null));
  return outcome;
}

const ORDERS = [
  [1, 2],
  [2, 1],
] as const;

for (const dynamicQuorum of [true, false])
  for (const [first, last] of ORDERS) {
    const title = `n${first} first, ${dynamicQuorum ? "dynamic" : "fixed"} votes`;
    for (const [name, [stop, ofFirst, ofLast]] of Object.entries(STOPS))
      test(`${name}: ${title}`, () => {
        assert.match(
          afterBoot((it) => stop(it, first, last), first, dynamicQuorum),
          ofFirst,
        );
        assert.match(
          afterBoot((it) => stop(it, first, last), last, dynamicQuorum),
          ofLast,
        );
      });

    test(`both shut down at once, and at least one can start alone: ${title}`, () => {
      const stop = (it: Servers): void => [first, last].forEach((node) => it.shutDown(node));
      const outcomes = [first, last].map((node) => afterBoot(stop, node, dynamicQuorum));
      assert.ok(outcomes.includes("online"), String(outcomes));
      for (const outcome of outcomes) assert.match(outcome, /^online$|^no quorum: ./);
    });
  }
