import * as core from "../../../src/core/index.ts";
import type { Command, CoreInput, Effect, InventoryItem } from "../../../src/model/inputs.ts";
import type { ReplicaChange } from "../../../src/model/replicas/ledger.ts";
import type { ReplicaReport } from "../../../src/model/replicas/members.ts";
import { replicationPartOf } from "../../../src/model/resource-types.ts";
import { newReplicatedRole } from "../../../src/model/roles/new-replicated-role.ts";
import type { ReplicatedRole } from "../../../src/model/roles/new-replicated-role.ts";
import { copyOn, nodeOfCopy } from "../../../src/model/storage/ledger.ts";
import { Driver } from "./driver.ts";

const STEPS_MAX = 5_000;

/** The commands that make the replicated role 'orders'. */
export function ordersRole(members: readonly string[], more: Partial<ReplicatedRole> = {}): readonly Command[] {
  const values = { Directory: "/srv/orders", DataId: "1", Credential: "sealed:x", ...more.values };
  const role = { name: "orders", members, address: "10.0.0.70", readAddress: null, adopt: null };
  return newReplicatedRole({ ...role, ...more, values });
}

/** A cluster with the role 'orders', whose members report, take, drop and add as real ones do. */
export class Replicated extends Driver {
  /** The orders to servers and primaries, as "node1 online primary". */
  readonly done: string[] = [];
  /** Nodes whose replicas do not catch up. */
  readonly lagging = new Set<number>();
  readonly events: core.StepResult["events"][number][] = [];
  lineage = 0;
  #steps = 0;
  readonly #reports = new Map<number, Partial<ReplicaReport>>();
  readonly #sent = new Map<number, string>();

  static running(nodes: number, members = nodes, more: Partial<ReplicatedRole> = {}): Replicated {
    const cluster = new Replicated(nodes, true);
    cluster.view();
    const names = Array.from({ length: members }, (_, index) => `node${index + 1}`);
    for (const command of ordersRole(names, more)) cluster.do(command);
    cluster.do({ verb: "group.online", group: "orders" });
    cluster.followVotes();
    return cluster;
  }

  get set(): core.ReplicaSet {
    return core.replicaSets(this.state)[0]!;
  }

  /** The node on which the primary is online; null = there is none. */
  get primary(): string | null {
    const group = core.describeGroups(this.state).find(({ name }) => name.endsWith("#primary"));
    return group?.state === "Online" ? group.ownerNode : null;
  }

  get complete(): string[] {
    return this.set.ledger.complete.map(nodeOfCopy).sort();
  }

  override step(input: CoreInput): core.StepResult {
    const result = super.step(input);
    this.events.push(...result.events);
    if (++this.#steps > STEPS_MAX) {
      const last = this.events.slice(-6).map(({ clusterTimeMs, text }) => `${clusterTimeMs} ${text}`);
      throw new Error(
        `the cluster does not come to rest, at a ${input.kind}:\n${[...last, ...this.done.slice(-4)].join("\n")}`,
      );
    }
    return result;
  }

  /** What the member reports from now on, besides the usual. */
  reports(node: number, report: Partial<ReplicaReport>): void {
    this.#reports.set(node, report);
    this.settle();
  }

  record(node: number, change: ReplicaChange): string | null {
    const { role } = this.set;
    const command = {
      verb: "replica.ledger",
      id: role.id,
      node: `node${node}`,
      lineage: this.lineage,
      change,
    } as const;
    return this.command(command).outcome!.error?.message ?? null;
  }

  powerOff(...nodes: number[]): void {
    this.down(...nodes);
    this.#inventories();
  }

  powerOn(node: number): void {
    this.up.add(node);
    this.view({ inventories: false });
    this.#inventories();
  }

  /** All nodes lose power. */
  cutPower(): void {
    this.state = core.loadState(core.durableRows(this.state));
    for (const node of this.up) this.incarnations.set(node, this.incarnations.get(node)! + 1);
    this.up.clear();
  }

  #inventories(): void {
    for (const node of this.up) this.inventory(node, this.#running(node));
    this.settle();
    this.followVotes();
  }

  #running(node: number): InventoryItem[] {
    const { resources, resourceRuntime, groupRuntime } = this.state.tables;
    return resources.keys().flatMap((resource) => {
      const { owner, generation = 0 } = groupRuntime.get(resources.get(resource)!.group) ?? {};
      const item = { resource, generation, state: "online", processId: null, effect: null } as const;
      return owner === node && resourceRuntime.get(resource)?.state === "Online" ? item : [];
    });
  }

  override answer(...[effect, ...rest]: Parameters<Driver["answer"]>): core.StepResult {
    const part = replicationPartOf(effect.resource.type);
    if (part === "member" || part === "primary") this.done.push(`node${effect.node} ${effect.action} ${part}`);
    if (part === "member") this.#sent.delete(effect.node);
    const refusal = part === "primary" && effect.action === "online" ? this.#take(effect) : null;
    if (refusal !== null) return super.answer(effect, "failed", refusal);
    if (part !== "member" || effect.action !== "online") return super.answer(effect, ...rest);
    return this.#report(effect.node, effect.resource.id, effect.generation, effect.id);
  }

  override settle(): void {
    for (let rounds = 0; rounds < 100; rounds++) {
      super.settle();
      if (core.replicaSets(this.state).length === 0 || !(this.#reportChange() || this.#changeList())) return;
    }
    throw new Error("the members do not come to rest");
  }

  #take({ node, generation }: Effect): string | null {
    return this.record(node, { kind: "take", start: generation, copy: this.#reportOf(node).copy!, atLeast: 2 });
  }

  #reportOf(node: number): ReplicaReport {
    const { primary } = core.replicaAssignments(this.state, node, this.lineage)[0] ?? { primary: null };
    const follows = primary !== null && !this.lagging.has(node);
    const activity = primary === `node${node}` ? "primary" : follows ? "following" : "waiting";
    return {
      copy: `node${node}:a`,
      activity,
      fitness: "fit",
      problem: "",
      position: primary === null ? 100 : null,
      isReadable: activity !== "primary" && !this.lagging.has(node),
      restartFor: [],
      applied: "",
      refused: "",
      ...this.#reports.get(node),
    };
  }

  #report(node: number, resource: string, generation: number, effect: string | null): core.StepResult {
    const replica = this.#reportOf(node);
    this.#sent.set(node, JSON.stringify(replica));
    const online = { state: "online", reason: "", processId: null, status: { replica } } as const;
    return this.step({ kind: "report", from: this.member(node), resource, generation, effect, ...online });
  }

  #serverOn(node: number): InventoryItem | undefined {
    const isServer = (id: string): boolean => replicationPartOf(this.state.tables.resources.get(id)!.type) === "member";
    return this.#running(node).find(({ resource }) => isServer(resource));
  }

  #reportChange(): boolean {
    for (const node of this.up) {
      const server = this.#serverOn(node);
      if (server === undefined || this.#sent.get(node) === JSON.stringify(this.#reportOf(node))) continue;
      this.#report(node, server.resource, server.generation, null);
      return true;
    }
    return false;
  }

  #changeList(): boolean {
    const { ledger, members, minimumCopies } = this.set;
    const primary = members.find(({ node }) => node === this.primary);
    if (primary === undefined || ledger.node !== primary.node) return false;
    const { generation, version, complete } = ledger;
    for (const { id, node, isSynchronous } of members.filter((one) => one !== primary)) {
      const listed = copyOn(complete, node);
      const { copy, fitness } = this.#reportOf(id);
      const follows = this.#serverOn(id) !== undefined && !this.lagging.has(id) && fitness !== "unfit";
      if (listed === undefined && follows && isSynchronous)
        return this.record(primary.id, { kind: "add", generation, version, copies: [copy!] }) === null;
      if (listed !== undefined && (!follows || listed !== copy) && complete.length > minimumCopies)
        return this.record(primary.id, { kind: "drop", generation, copies: [listed] }) === null;
    }
    return false;
  }
}
