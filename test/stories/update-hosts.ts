import assert from "node:assert/strict";
import { UpdateDriver } from "../../src/consensus/node/update-driver.ts";
import * as core from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import type { Command } from "../../src/model/inputs.ts";
import { NO_RESTARTS } from "../../src/model/updates/tasks.ts";
import type { UpdateTask, UpdateTaskResult } from "../../src/model/updates/tasks.ts";

/** What the hosts of an update run need from their story. */
export interface UpdatedCluster {
  state(): ClusterState;
  /** The ids of the nodes that are up. The first one is the orderer. */
  members(): readonly number[];
  nowWallMs(): number;
  wait(ms: number): void;
  send(command: Command): void;
  /** The service of the node shuts down, and the node leaves the view. */
  shutDown(node: number): void;
  boot(node: number): void;
  log(node: number, text: string): void;
}

/** An update of a host's kernel, which needs a reboot. `fails`: it cannot be installed. `dies`: it cannot boot. */
export type UpdateKind = "works" | "fails" | "dies";

const STEP_MS = 1_000;
const STEPS_MAX = 10_000;

/** The hosts during update runs: simulated packages and reboots under the real `UpdateDriver`. */
export class UpdateHosts {
  /** Updates that are not installed yet, by node. */
  readonly pending = new Map<number, UpdateKind>();
  readonly #needsReboot = new Map<number, UpdateKind>();
  readonly #boots = new Map<number, number>();
  readonly #drivers = new Map<number, UpdateDriver>();
  /** The driver expects its callbacks after its call has returned. */
  readonly #later: (() => void)[] = [];
  readonly #cluster: UpdatedCluster;

  constructor(cluster: UpdatedCluster) {
    this.#cluster = cluster;
  }

  /** Advances the time in steps of a second until the update run has finished. */
  finishRun(): void {
    const cluster = this.#cluster;
    for (let steps = 0; core.runningUpdate(cluster.state()) !== null; steps++) {
      if (steps > STEPS_MAX) throw new Error("the update run does not finish");
      cluster.wait(STEP_MS);
      for (const node of cluster.members()) this.#driverOf(node).check(cluster.nowWallMs());
      for (const action of this.#later.splice(0)) action();
    }
  }

  #driverOf(self: number): UpdateDriver {
    const cluster = this.#cluster;
    const driver =
      this.#drivers.get(self) ??
      new UpdateDriver({
        self,
        state: cluster.state,
        isOrderer: () => cluster.members()[0] === self,
        hasLease: () => true,
        send: (command, done) => void this.#later.push(() => (cluster.send(command), done())),
        run: (task, done) => void this.#later.push(() => done(this.#run(self, task))),
        cancel: () => cluster.log(self, "cancel"),
        startMark: () => String(this.#boots.get(self) ?? 0),
        restart: () => void this.#later.push(() => this.#reboot(self)),
        prepareReboot: () => assert.fail("no host of a story has Ceph"),
        clearNoout: () => assert.fail("no host of a story has Ceph"),
        nextDueWallMs: () => null,
      });
    this.#drivers.set(self, driver);
    return driver;
  }

  #run(node: number, { kind }: UpdateTask): UpdateTaskResult {
    const update = this.pending.get(node);
    const error = kind === "install" && update === "fails" ? "dpkg failed." : null;
    this.#cluster.log(node, error === null ? kind : `${kind} fails`);
    if (kind === "install" && update !== undefined && error === null) {
      this.pending.delete(node);
      this.#needsReboot.set(node, update);
    }
    const updates = update === undefined || kind === "download" ? [] : [{ name: "linux", from: "1", to: "2" }];
    const reboot = update !== undefined || this.#needsReboot.has(node) ? "a newer kernel is installed" : null;
    return { error, updates, count: updates.length, restarts: { ...NO_RESTARTS, reboot }, warnings: [] };
  }

  #reboot(node: number): void {
    this.#cluster.log(node, "reboot");
    this.#cluster.shutDown(node);
    this.#drivers.delete(node);
    this.#boots.set(node, (this.#boots.get(node) ?? 0) + 1);
    if (this.#needsReboot.get(node) !== "dies") this.#later.push(() => this.#cluster.boot(node));
    this.#needsReboot.delete(node);
  }
}
