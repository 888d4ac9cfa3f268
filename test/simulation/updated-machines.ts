import { describeGroups, nodesOfRun, replicatedDisks, runningUpdate, describeNode } from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import { NO_RESTARTS } from "../../src/model/update-tasks.ts";
import type { Restarts, UpdateTask, UpdateTaskResult } from "../../src/model/update-tasks.ts";
import type { RestartKind } from "../../src/model/updates.ts";
import type { ClusterNode } from "../../src/node/node.ts";
import { UpdateDriver } from "../../src/node/update-driver.ts";
import { BrokenInvariant } from "./checker.ts";
import type { SimulatedCluster } from "./cluster-process.ts";
import type { Slot, World } from "./world.ts";

/** The machines under a simulated cluster, with their packages, and the real driver of update runs on each. */

const LOOK_MS = 100;
const SEND_LIMIT_MS = 2_000;
const STOP_LIMIT_MS = 4_000;

interface Task {
  result: UpdateTaskResult | null;
  waiter: ((result: UpdateTaskResult) => void) | null;
}

class Machine {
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
}

export class UpdatedMachines {
  /** The newest version in the repository. */
  available = 1;
  /** Of each task. */
  errorChance = 0;
  /** No driver looks, so that the cluster is calm for the checks of the log. */
  isIdle = false;
  readonly machines: readonly Machine[];
  readonly #world: World;
  readonly #cluster: SimulatedCluster;

  constructor(world: World, cluster: SimulatedCluster) {
    this.#world = world;
    this.#cluster = cluster;
    this.machines = world.slots.map(() => new Machine());
    for (const slot of world.slots) this.#look(slot, this.machines[slot.node - 1]!);
  }

  #look(slot: Slot, machine: Machine): void {
    const world = this.#world;
    world.scheduler.after(LOOK_MS * (0.5 + world.random.next()), () => this.#look(slot, machine));
    if (slot.process === null || slot.backlog !== null) return;
    const node = this.#cluster.nodes.get(slot.node)!;
    if (machine.node !== node && machine.driver !== null && !machine.isStopping) {
      // A new incarnation that the run has not caused: of the same service, of a new one, or after a power loss.
      const cause = world.random.pick([null, "service", "reboot"] as const);
      if (cause !== null) this.#started(machine, cause);
    }
    machine.node = node;
    machine.driver ??= this.#createDriver(slot, machine);
    if (!machine.isStopping && slot.process.status.phase === "active") machine.restartingFor = null;
    if (!this.isIdle) machine.driver.look(world.clockOf(slot).wallTimeMs);
  }

  #started(machine: Machine, kind: RestartKind): void {
    machine.driver = null;
    machine.starts.service++;
    if (machine.needs === "service" || kind === "reboot") machine.needs = null;
    for (const task of machine.tasks.values()) task.waiter = null;
    if (kind === "service") return;
    machine.starts.reboot++;
    for (const task of machine.tasks.values()) {
      if (task.result === null) this.#world.coverage.count("update: a power loss interrupts a task");
      task.result ??= this.#resultOf(machine, "The machine lost its power.");
    }
  }

  #createDriver(slot: Slot, machine: Machine): UpdateDriver {
    const { scheduler } = this.#world;
    return new UpdateDriver({
      self: slot.node,
      state: () => (slot.process?.status.phase === "active" ? machine.node!.machine.state : null),
      isOrderer: () => machine.node!.replica.isOrderer,
      hasLease: () => true,
      send: (command, done) => {
        let isDone = false;
        const once = (): void => void (isDone || ((isDone = true), done()));
        scheduler.after(SEND_LIMIT_MS, once);
        scheduler.after(0, () => this.#cluster.command(slot.node, command, once));
      },
      run: (task, done) => this.#run(machine, task, done),
      cancel: () => this.#world.coverage.count("update: a task is cancelled"),
      startMark: (kind) => String(machine.starts[kind]),
      restart: (kind) => this.#restart(slot, machine, kind),
      nextDueWallMs: () => null,
    });
  }

  #run(machine: Machine, { id, kind }: UpdateTask, done: (result: UpdateTaskResult) => void): void {
    const { random, scheduler, coverage } = this.#world;
    const known = machine.tasks.get(id);
    if (known !== undefined) {
      coverage.count("update: a task is taken up again");
      known.waiter = done;
      if (known.result !== null) scheduler.after(1, () => done(known.result!));
      return;
    }
    const task: Task = { result: null, waiter: done };
    machine.tasks.set(id, task);
    scheduler.after(random.integer(10, kind === "install" ? 1_500 : 300), () => {
      if (task.result !== null) return;
      const error = random.chance(this.errorChance) ? "The repository does not answer." : null;
      if (kind === "install" && error === null && machine.installed < this.available) {
        // Some updates are offered only after others are installed.
        machine.installed = random.chance(0.8) ? this.available : machine.installed + 1;
        if (machine.needs !== "reboot") machine.needs = random.pick([machine.needs, "service", "reboot", "reboot"]);
      }
      task.result = this.#resultOf(machine, error, kind === "scan" ? this.available - machine.installed : 0);
      task.waiter?.(task.result);
    });
  }

  #resultOf({ needs }: Machine, error: string | null, count = 0): UpdateTaskResult {
    const restarts: Restarts = { ...NO_RESTARTS, ...(needs !== null && { [needs]: "it runs old code" }) };
    return { error, updates: [], count, restarts, warnings: [] };
  }

  /** As the service does it: it announces the stop, and waits until its roles and its vote have left. */
  #restart(slot: Slot, machine: Machine, kind: RestartKind): void {
    const world = this.#world;
    const name = `n${slot.node}`;
    this.#check(slot, machine, machine.node!.machine.state);
    world.coverage.count(`update: ${kind}`);
    world.trace.add(world.scheduler.nowMs, slot.node, "update", kind);
    machine.isStopping = true;
    // Its vote would go to a copy that is lost, and is not known to be.
    if (!world.slots.some(({ lostCopy, process }) => lostCopy && process?.storeIsAdmitted !== true))
      world.scheduler.after(0, () =>
        this.#cluster.command(slot.node, { verb: "node.shutdown", node: name, final: true }),
      );
    const giveUpMs = world.scheduler.nowMs + STOP_LIMIT_MS;
    const look = (): void => {
      const isReady = slot.process === null || describeNode(machine.node!.machine.state, name).mayStop;
      if (!isReady && !this.isIdle && world.scheduler.nowMs < giveUpMs) return world.scheduler.after(50, look);
      world.crash(slot);
      if (kind === "reboot" && !this.#cluster.kept.has(slot.node)) this.#cluster.powerOff(slot);
      this.#started(machine, kind);
      machine.isStopping = false;
      const awayMs = this.isIdle ? 1 : world.random.pick([100, 1_000, 3_000]);
      world.scheduler.after(awayMs, () => world.start(slot));
    };
    world.scheduler.after(50, look);
  }

  /** What must hold when a node begins to restart, written without the code of core/updating. */
  #check(slot: Slot, machine: Machine, state: ClusterState): void {
    const run = runningUpdate(state)!;
    const name = `n${slot.node}`;
    // A node that exceeded a time limit of an earlier run counts as failed. Clocks that jump cause that here.
    const other = this.machines.findIndex((one) => one !== machine && one.restartingFor === run.id);
    if (other >= 0) throw new BrokenInvariant(`${name} restarts for an update while n${other + 1} does`);
    machine.restartingFor = run.id;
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
