import type { ClusterNode } from "../../src/consensus/node/node.ts";
import { UpdateDriver } from "../../src/consensus/node/update-driver.ts";
import { describeGroups, nodesOfRun, replicatedDisks, runningUpdate, describeNode } from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import type { RestartKind } from "../../src/model/updates/records.ts";
import { NO_RESTARTS } from "../../src/model/updates/tasks.ts";
import type { Restarts, UpdateTask, UpdateTaskResult } from "../../src/model/updates/tasks.ts";
import { BrokenInvariant } from "./checker.ts";
import type { SimulatedCluster } from "./cluster-process.ts";
import type { Slot, World } from "./world.ts";

/** The machines under a simulated cluster, with their packages, and the real driver of update runs on each. */

const POLL_MS = 100;
const SEND_LIMIT_MS = 2_000;
const STOP_LIMIT_MS = 4_000;

interface Task {
  result: UpdateTaskResult | null;
  waiter: ((result: UpdateTaskResult) => void) | null;
}

class SimulatedHost {
  installed = 0;
  /** The restart that the installed packages still need. */
  needs: RestartKind | null = null;
  readonly starts = { service: 0, reboot: 0 };
  readonly tasks = new Map<string, Task>();
  node: ClusterNode | null = null;
  driver: UpdateDriver | null = null;
  /** The run for which it has begun to restart; null = none, or it is a member again. */
  restartingFor: number | null = null;
  isStopping = false;
  /** Its OSD has Ceph's flag. */
  hasNoout = false;
}

export class UpdatedHosts {
  /** The newest version in the repository. */
  available = 1;
  /** Of each task. */
  errorChance = 0;
  /** Each host has an OSD with the number of its node. */
  hasCeph = false;
  /** No driver looks, so that the cluster is calm for the checks of the log. */
  isIdle = false;
  readonly hosts: readonly SimulatedHost[];
  readonly #world: World;
  readonly #cluster: SimulatedCluster;

  constructor(world: World, cluster: SimulatedCluster) {
    this.#world = world;
    this.#cluster = cluster;
    this.hosts = world.slots.map(() => new SimulatedHost());
    for (const slot of world.slots) this.#poll(slot, this.hosts[slot.node - 1]!);
  }

  #poll(slot: Slot, host: SimulatedHost): void {
    const world = this.#world;
    world.scheduler.after(POLL_MS * (0.5 + world.random.next()), () => this.#poll(slot, host));
    if (slot.process === null || slot.backlog !== null) return;
    const node = this.#cluster.nodes.get(slot.node)!;
    if (host.node !== node && host.driver !== null && !host.isStopping) {
      // A new incarnation that the run has not caused: of the same service, of a new one, or after a power loss.
      const cause = world.random.pick([null, "service", "reboot"] as const);
      if (cause !== null) this.#started(host, cause);
    }
    host.node = node;
    host.driver ??= this.#createDriver(slot, host);
    if (!host.isStopping && slot.process.status.phase === "active") host.restartingFor = null;
    if (!this.isIdle) host.driver.check(world.clockOf(slot).wallTimeMs);
  }

  #started(host: SimulatedHost, kind: RestartKind): void {
    host.driver = null;
    host.starts.service++;
    if (host.needs === "service" || kind === "reboot") host.needs = null;
    for (const task of host.tasks.values()) task.waiter = null;
    if (kind === "service") return;
    host.starts.reboot++;
    for (const task of host.tasks.values()) {
      if (task.result === null) this.#world.coverage.count("update: a power loss interrupts a task");
      task.result ??= this.#resultOf(host, "The machine lost its power.");
    }
  }

  #createDriver(slot: Slot, host: SimulatedHost): UpdateDriver {
    const { scheduler } = this.#world;
    return new UpdateDriver({
      self: slot.node,
      state: () => (slot.process?.status.phase === "active" ? host.node!.stateMachine.state : null),
      isOrderer: () => host.node!.replica.isOrderer,
      hasLease: () => true,
      send: (command, done) => {
        let isDone = false;
        const once = (): void => void (isDone || ((isDone = true), done()));
        scheduler.after(SEND_LIMIT_MS, once);
        scheduler.after(0, () => this.#cluster.command(slot.node, command, once));
      },
      run: (task, done) => this.#run(host, task, done),
      cancel: () => this.#world.coverage.count("update: a task is cancelled"),
      startMark: (kind) => String(host.starts[kind]),
      restart: (kind) => this.#restart(slot, host, kind),
      prepareReboot: (_daemons, noout, done) => this.#setNoout(host, noout, true, done),
      clearNoout: (noout, done) => this.#setNoout(host, noout, false, done),
      nextDueWallMs: () => null,
    });
  }

  /** A call that fails may still have had its effect. */
  #setNoout(host: SimulatedHost, osds: readonly string[], isSet: boolean, done: (why: string | null) => void): void {
    const { random, scheduler, coverage } = this.#world;
    const fails = random.chance(this.errorChance);
    if (!fails || random.chance(0.5)) for (const osd of osds) this.hosts[Number(osd.slice(4)) - 1]!.hasNoout = isSet;
    if (!isSet && !osds.includes(this.#osdOf(host))) coverage.count("update: another node clears noout");
    scheduler.after(random.integer(10, 300), () => done(fails ? "Ceph does not answer" : null));
  }

  #osdOf(host: SimulatedHost): string {
    return `osd.${this.hosts.indexOf(host) + 1}`;
  }

  #run(host: SimulatedHost, { id, kind }: UpdateTask, done: (result: UpdateTaskResult) => void): void {
    const { random, scheduler, coverage } = this.#world;
    const known = host.tasks.get(id);
    if (known !== undefined) {
      coverage.count("update: a task is taken up again");
      known.waiter = done;
      if (known.result !== null) scheduler.after(1, () => done(known.result!));
      return;
    }
    const task: Task = { result: null, waiter: done };
    host.tasks.set(id, task);
    scheduler.after(random.integer(10, kind === "install" ? 1_500 : 300), () => {
      if (task.result !== null) return;
      const error = random.chance(this.errorChance) ? "The repository does not answer." : null;
      if (kind === "install" && error === null && host.installed < this.available) {
        // Some updates are offered only after others are installed.
        host.installed = random.chance(0.8) ? this.available : host.installed + 1;
        if (host.needs !== "reboot") host.needs = random.pick([host.needs, "service", "reboot", "reboot"]);
      }
      task.result = this.#resultOf(host, error, kind === "scan" ? this.available - host.installed : 0);
      const osds = [this.#osdOf(host)];
      if (this.hasCeph) task.result = { ...task.result, cephDaemons: osds, withoutNoout: host.hasNoout ? [] : osds };
      task.waiter?.(task.result);
    });
  }

  #resultOf({ needs }: SimulatedHost, error: string | null, count = 0): UpdateTaskResult {
    const restarts: Restarts = { ...NO_RESTARTS, ...(needs !== null && { [needs]: "it runs old code" }) };
    return { error, updates: [], count, restarts, warnings: [] };
  }

  /** As the service does it: it announces the stop, and waits until its roles and its vote have left. */
  #restart(slot: Slot, host: SimulatedHost, kind: RestartKind): void {
    const world = this.#world;
    const name = `n${slot.node}`;
    this.#check(slot, host, host.node!.stateMachine.state);
    if (this.hasCeph && kind === "reboot" && !host.hasNoout) throw new BrokenInvariant(`${name} reboots without noout`);
    world.coverage.count(`update: ${kind}`);
    world.trace.add(world.scheduler.nowMs, slot.node, "update", kind);
    host.isStopping = true;
    // Its vote would go to a copy that is lost, and is not known to be.
    if (!world.slots.some(({ lostCopy, process }) => lostCopy && process?.storeIsAdmitted !== true))
      world.scheduler.after(0, () =>
        this.#cluster.command(slot.node, { verb: "node.shutdown", node: name, final: true }),
      );
    const giveUpMs = world.scheduler.nowMs + STOP_LIMIT_MS;
    const check = (): void => {
      const isReady = slot.process === null || describeNode(host.node!.stateMachine.state, name).mayStop;
      if (!isReady && !this.isIdle && world.scheduler.nowMs < giveUpMs) return world.scheduler.after(50, check);
      world.crash(slot);
      if (kind === "reboot" && !this.#cluster.kept.has(slot.node)) this.#cluster.powerOff(slot);
      this.#started(host, kind);
      host.isStopping = false;
      const awayMs = this.isIdle ? 1 : world.random.pick([100, 1_000, 3_000]);
      world.scheduler.after(awayMs, () => world.start(slot));
    };
    world.scheduler.after(50, check);
  }

  /** What must hold when a node begins to restart, written without the code of core/updating. */
  #check(slot: Slot, host: SimulatedHost, state: ClusterState): void {
    const run = runningUpdate(state)!;
    const name = `n${slot.node}`;
    // A node that exceeded a time limit of an earlier run counts as failed. Clocks that jump cause that here.
    const other = this.hosts.findIndex((one) => one !== host && one.restartingFor === run.id);
    if (other >= 0) throw new BrokenInvariant(`${name} restarts for an update while n${other + 1} does`);
    host.restartingFor = run.id;
    if (describeNode(state, name).state !== "Paused") throw new BrokenInvariant(`${name} restarts and is not paused`);
    for (const node of nodesOfRun(state, run))
      if (node.note !== "It is down." && !["Up", "Paused"].includes(describeNode(state, node.name).state))
        throw new BrokenInvariant(`${name} restarts while ${node.name} is no member`);
    if (run.options["AllowDowntime"] === 1) return;
    const role = describeGroups(state).find((one) => one.ownerNode === name && one.state.includes("Online"));
    if (role !== undefined) throw new BrokenInvariant(`${name} restarts and still runs the role ${role.name}`);
    for (const { copies, ledger } of replicatedDisks(state))
      if (copies.some((copy) => copy.startsWith(name)) && ledger.complete.length < 2)
        throw new BrokenInvariant(`${name} restarts while a copy of its disk is incomplete`);
  }
}
