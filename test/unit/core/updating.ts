import { UpdateDriver } from "../../../src/consensus/node/update-driver.ts";
import * as core from "../../../src/core/index.ts";
import { nextScheduledWallMs } from "../../../src/drivers/updates/schedule.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { NodeUpdateView, UpdatePhase, UpdateRunView } from "../../../src/model/updates/records.ts";
import { NO_RESTARTS } from "../../../src/model/updates/tasks.ts";
import type { UpdateTask, UpdateTaskResult } from "../../../src/model/updates/tasks.ts";
import { Driver } from "./driver.ts";

const SECOND_MS = 1_000;
const CHECKS_MAX = 20_000;

/** A cluster whose nodes have the real driver of update runs, and machines with one update that needs a reboot. */
export class Updating {
  readonly driver: Driver;
  /** What the machines did, in order: "node1 install". */
  readonly done: string[] = [];
  readonly pending: Set<number>;
  readonly unbooted = new Set<number>();
  /** Replaces parts of the result of a task; "hang" = there is no result. */
  onTask: (node: number, task: UpdateTask) => Partial<UpdateTaskResult> | "hang" | undefined = () => undefined;
  /** true = the task finishes only when `finish` is called. */
  delay: (node: number, task: UpdateTask, finish: () => void) => boolean = () => false;
  /** Nodes that stay off when they reboot. */
  readonly dead = new Set<number>();
  readonly withoutLease = new Set<number>();
  /** Each node has an OSD with its number, and Ceph has this problem; undefined = there is no Ceph. */
  cephProblem: string | null | undefined;
  /** The OSDs that have the flag. */
  readonly noout = new Set<string>();
  readonly #drivers = new Map<number, UpdateDriver>();
  readonly #boots = new Map<number, number>();
  #later: (() => void)[] = [];

  /** Each node has one role, with its number: role1. */
  constructor(nodes = 3, driver = Driver.started(nodes)) {
    this.driver = driver;
    this.pending = new Set(this.driver.up);
    for (const node of this.driver.up) this.driver.role(`role${node}`, { preferred: [`node${node}`] });
    this.driver.followVotes();
  }

  get run(): UpdateRunView {
    const { state, now } = this.driver;
    return core.describeUpdateRun(state, String(core.describeUpdateRuns(state).at(-1)!.id), now);
  }

  node(id: number): NodeUpdateView {
    return this.run.nodes.find(({ name }) => name === `node${id}`)!;
  }

  get phases(): UpdatePhase[] {
    return this.run.nodes.map(({ phase }) => phase);
  }

  get paused(): string[] {
    const { nodes } = this.driver.state.tables;
    return nodes.keys().flatMap((key) => (nodes.get(key)!.paused ? nodes.get(key)!.name : []));
  }

  start(properties: PropertyBag = {}, verb: "update.run" | "update.scan" = "update.run"): this {
    this.driver.do({ verb, properties });
    return this;
  }

  /** Lets the nodes look, a second apart, until the condition holds. */
  until(condition: () => boolean): this {
    for (let checks = 0; !condition(); checks++) {
      if (checks > CHECKS_MAX) throw new Error(`it does not come to that: ${JSON.stringify(this.run)}`);
      for (const action of this.#later.splice(0)) action();
      if (condition()) break;
      this.driver.wait(SECOND_MS);
      for (const node of this.driver.up) this.#driverOf(node).check(this.driver.now);
    }
    return this;
  }

  untilPhase(node: number, phase: UpdatePhase): this {
    return this.until(() => this.node(node).phase === phase);
  }

  finish(): UpdateRunView {
    return this.until(() => this.run.status !== "running").run;
  }

  powerOff(node: number): void {
    this.#drivers.delete(node);
    this.#boots.set(node, (this.#boots.get(node) ?? 0) + 1);
    this.unbooted.delete(node);
    this.driver.down(node);
    this.#reportRunning();
  }

  powerOn(node: number): void {
    this.driver.up.add(node);
    this.driver.view({ inventories: false });
    this.#reportRunning();
  }

  #reportRunning(): void {
    const { driver } = this;
    for (const node of driver.up) {
      const running = core.describeResources(driver.state).flatMap(({ id, state, group }) => {
        const { ownerNode, generation } = core.describeGroup(driver.state, group);
        const item = { resource: id, generation, state: "online", processId: null, effect: null } as const;
        return state === "Online" && ownerNode === `node${node}` ? item : [];
      });
      driver.inventory(node, running);
    }
    driver.settle();
    driver.followVotes();
  }

  #driverOf(self: number): UpdateDriver {
    const { driver } = this;
    const later = (action: () => void): void => void this.#later.push(() => driver.up.has(self) && action());
    const send = (command: Command, done: () => void): void => later(() => (driver.do(command), done()));
    const created = new UpdateDriver({
      self,
      state: () => driver.state,
      isOrderer: () => self === Math.min(...driver.up),
      hasLease: () => !this.withoutLease.has(self),
      send,
      run: (task, done) => {
        const finish = (): void => this.#carryOut(self, task, done);
        later(() => this.delay(self, task, finish) || finish());
      },
      cancel: () => void this.done.push(`node${self} cancel`),
      startMark: () => String(this.#boots.get(self) ?? 0),
      restart: (kind) => later(() => this.#reboot(self, kind)),
      prepareReboot: (_daemons, noout, done) => later(() => done(this.#setNoout(self, noout, true))),
      clearNoout: (noout, done) => later(() => done(this.#setNoout(self, noout, false))),
      nextDueWallMs: ({ properties, dueUntilWallMs }) => nextScheduledWallMs(properties, dueUntilWallMs),
    });
    if (!this.#drivers.has(self)) this.#drivers.set(self, created);
    return this.#drivers.get(self)!;
  }

  #setNoout(node: number, osds: readonly string[], isSet: boolean): string | null {
    if (this.cephProblem != null) return this.cephProblem;
    for (const osd of osds) {
      this.done.push(`node${node} ${isSet ? "set" : "clear"} ${osd}`);
      this.noout[isSet ? "add" : "delete"](osd);
    }
    return null;
  }

  #cephResult(node: number, task: UpdateTask): Partial<UpdateTaskResult> {
    if (this.cephProblem === undefined) return {};
    if (task.kind === "scan") return task.checksCeph === true ? { cephDaemons: [`osd.${node}`] } : {};
    if (task.kind !== "ceph") return {};
    return { error: this.cephProblem, withoutNoout: task.daemons.filter((osd) => !this.noout.has(osd)) };
  }

  #carryOut(node: number, task: UpdateTask, done: (result: UpdateTaskResult) => void): void {
    if (task.kind !== "scan") this.done.push(`node${node} ${task.kind === "script" ? task.path : task.kind}`);
    const other = this.onTask(node, task);
    if (other === "hang") return;
    const updates = this.pending.has(node) && task.kind !== "download" ? [{ name: "linux", from: "1", to: "2" }] : [];
    if (task.kind === "install" && other === undefined && this.pending.delete(node)) this.unbooted.add(node);
    const reboot = this.pending.has(node) || this.unbooted.has(node) ? "a newer kernel is installed" : null;
    const found = { updates, count: updates.length, restarts: { ...NO_RESTARTS, reboot } };
    done({ error: null, ...found, warnings: [], ...this.#cephResult(node, task), ...other });
  }

  #reboot(node: number, kind: string): void {
    this.done.push(`node${node} ${kind}`);
    this.driver.do({ verb: "node.shutdown", node: `node${node}`, final: true });
    this.driver.followVotes();
    if (this.driver.up.size > 1) this.powerOff(node);
    else this.#restartAlone(node);
    if (!this.dead.has(node)) this.#later.push(() => this.powerOn(node));
  }

  /** No node remembers what was running. */
  #restartAlone(node: number): void {
    const { driver } = this;
    driver.state = core.loadState(core.durableRows(driver.state));
    driver.incarnations.set(node, driver.incarnations.get(node)! + 1);
    this.#drivers.delete(node);
    this.#boots.set(node, (this.#boots.get(node) ?? 0) + 1);
    this.unbooted.delete(node);
    driver.up.delete(node);
  }
}
