import { EventCatalogue } from "../../model/events.ts";
import type { CallName, ClusterEvent, ClusterEventName, ObjectChange } from "../../model/events.ts";
import { ordinalId } from "../../model/identifiers.ts";
import type { EffectId, EventId, Generation, GroupId, Member, NodeId, ResourceId } from "../../model/identifiers.ts";
import type { CoreRequest, Effect, Stamp } from "../../model/inputs.ts";
import type { GroupRecord, Reason, ResourceRecord } from "../../model/objects.ts";
import type { ReasonRule } from "../../model/reasons.ts";
import { ResourceStatus } from "../../model/states.ts";
import type { Downtime, Onset } from "../../model/status/availability.ts";
import { CALLING_CONDITIONS } from "../../model/status/conditions.ts";
import type { Condition } from "../../model/status/conditions.ts";
import { muster } from "../../model/text/quote.ts";
import { disksWithUnreadyCopy } from "../state/disk-copies.ts";
import { generationIn } from "../state/generations.ts";
import { hasInstances, instancesOf, originalId, primaryOf } from "../state/instances.ts";
import { EVENTS_KEPT } from "../state/limits.ts";
import { WAITING } from "../state/placement-indices.ts";
import { needsReboot } from "../state/readiness.ts";
import { initialGroupRow, initialNodeRow, initialResourceRow } from "../state/records.ts";
import type { GroupRow, NodeRow, ResourceRow } from "../state/records.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { noteOwner } from "../state/unrecorded.ts";
import type { ViewRow } from "../state/view-row.ts";

/** A group got another owner; null = none. */
export interface OwnerChange {
  readonly group: GroupId;
  readonly from: NodeId | null;
  readonly to: NodeId | null;
}

/** `isRehearsed`: the entry is not in the log, but made up by a what-if. */
export type StepStamp = Stamp & { readonly isRehearsed?: true };

/** An event that needs a person carries its command. */
type CommandFor<Name> = [Extract<Name, CallName>] extends [never] ? unknown : { readonly next: string };

export interface EventFields {
  readonly node?: NodeId | null;
  readonly group?: string | null;
  readonly resource?: string | null;
  /** Default: the id of what has that name now. So these are needed for what is deleted. */
  readonly groupId?: GroupId | undefined;
  readonly resourceId?: ResourceId;
  readonly change?: ObjectChange | undefined;
  /** Default: the name of the instance, if `group` is one. */
  readonly subject?: string;
  readonly text: string;
  readonly next?: string | null;
  readonly cause?: EventId | null;
}

/** Cluster time of the step of an entry; it never goes back. */
export function clusterTimeAt(state: ClusterState, stamp: Stamp): number {
  return Math.max(stamp.clusterTimeMs, state.tables.position.get(ONLY)?.clusterTimeMs ?? 0);
}

/** The react phase of one step: the state, the entry, and the orders and events so far. */
export class StepContext {
  readonly state: ClusterState;
  readonly stamp: StepStamp;
  /** Cluster time of this step; it never goes back. */
  readonly now: number;
  readonly effects: Effect[] = [];
  readonly events: ClusterEvent[] = [];
  readonly ownerChanges: OwnerChange[] = [];
  /** Those that have begun or finished. */
  readonly downtimes: Downtime[] = [];
  /** By role: how its downtime has begun, if this step finds one. */
  readonly onsets = new Map<GroupId, Onset>();
  /** Commands the state gives rise to; the service of the orderer sends them. */
  readonly requests: CoreRequest[] = [];
  /** Groups that must be checked before the step finishes. */
  readonly touched = new Set<GroupId>();
  /** Nodes that gave a group away: a drain may be complete. */
  readonly relieved = new Set<NodeId>();
  /** Nodes to which a move has finished, successfully or not: a failback may be complete. */
  readonly returning = new Set<NodeId>();
  /** Groups that are somewhere else or in another state than before: others may be able to go where they could not. */
  readonly changed = new Set<GroupId>();
  readonly #memory = new Map<string, unknown>();
  #loads: { readonly weigh: (group: GroupId) => number; readonly byNode: Map<NodeId, number> } | null = null;

  constructor(state: ClusterState, stamp: StepStamp) {
    this.state = state;
    this.stamp = stamp;
    this.now = clusterTimeAt(state, stamp);
  }

  /** The entry itself, as a cause. */
  get entry(): EventId {
    return ordinalId(this.stamp.epoch, this.stamp.index, 0);
  }

  /** A later step always gives a higher one. */
  get generation(): Generation {
    return generationIn(this.state, this.stamp);
  }

  // ---- rows -----------------------------------------------------------------

  get view(): ViewRow | undefined {
    return this.state.tables.view.get(ONLY);
  }

  node(id: NodeId): NodeRow {
    return this.state.tables.nodeRuntime.get(String(id)) ?? initialNodeRow(id);
  }

  group(id: GroupId): GroupRow {
    return this.state.tables.groupRuntime.get(id) ?? initialGroupRow(id);
  }

  resource(id: ResourceId): ResourceRow {
    return this.state.tables.resourceRuntime.get(id) ?? initialResourceRow(id);
  }

  setNode(id: NodeId, change: Partial<NodeRow>): void {
    this.state.tables.nodeRuntime.put(String(id), { ...this.node(id), ...change });
  }

  setGroup(id: GroupId, change: Partial<GroupRow>): void {
    const before = this.group(id);
    const after = { ...before, ...change };
    if (before.movingTo !== null && before.movingTo !== after.movingTo) this.returning.add(before.movingTo);
    if (before.announced !== after.announced || before.startedAtMs !== after.startedAtMs) this.touchWaiters(id);
    if (before.owner !== after.owner) {
      this.ownerChanges.push({ group: id, from: before.owner, to: after.owner });
      noteOwner(this, id, after.owner);
    }
    if (before.owner !== after.owner || before.movingTo !== after.movingTo) this.#moveLoad(id, before, after);
    if (before.owner !== after.owner || before.movingTo !== after.movingTo || before.announced !== after.announced) {
      this.changed.add(id);
      this.#touchPartners(id);
    }
    this.state.tables.groupRuntime.put(id, after);
  }

  /** The primary follows the instances, which wait for it and for each other. */
  #touchPartners(id: GroupId): void {
    const role = originalId(id);
    const primary = primaryOf(this.state, role);
    if (primary === undefined && !hasInstances(this.state, role)) return;
    const isRestarting = (other: GroupId): boolean =>
      this.state.someResourceOf(other, (resource) => this.resource(resource).isRestarting);
    for (const other of instancesOf(this.state, role))
      if (other !== id && (id === primary?.id || isRestarting(other))) this.touched.add(other);
    if (primary !== undefined && id !== primary.id) this.touched.add(primary.id);
  }

  /** Rechecks the groups that wait for this group's role or set. */
  touchWaiters(group: GroupId): void {
    const id = originalId(group);
    for (const waiting of this.state.groupIdsWaitingFor(id)) this.touched.add(waiting);
    const set = this.state.setIdOf(id);
    if (set !== undefined) for (const waiting of this.state.groupIdsWaitingFor(set)) this.touched.add(waiting);
  }

  setResource(id: ResourceId, change: Partial<ResourceRow>): void {
    const before = this.resource(id);
    const ends = before.state === "Online" && change.state !== undefined && change.state !== "Online";
    const isBusy = (bits: number): boolean => (bits & ResourceStatus.Busy) !== 0;
    if (isBusy(before.status) && change.state !== undefined && !isBusy(change.status ?? before.status))
      this.#logInterrupted(id);
    // A promise is about one start.
    const { freezeProblem: _, saveProblem: _save, guestAddresses: _addresses, diskMove: _move, ...unpromised } = before;
    this.state.tables.resourceRuntime.put(id, {
      ...(ends ? { ...unpromised, servedUntilMs: this.now } : before),
      ...change,
    });
    const { state = before.state } = change;
    if (before.conditions !== undefined && state !== before.state && state !== "Online") this.setConditions(id, []);
  }

  /** Replaces the lasting conditions of a resource, with an event for each that is new or over. */
  setConditions(id: ResourceId, reported: readonly Condition[]): void {
    const { conditions: before = [], ...row } = this.resource(id);
    const resource = this.state.tables.resources.get(id);
    if (resource === undefined || before.length + reported.length === 0) return;
    const node = this.group(resource.group).owner;
    const group = this.state.tables.groups.get(resource.group)?.name ?? "";
    const about = { node, group, resource: resource.name };
    const title = `Resource '${resource.name}'${node === null ? "" : ` on ${this.nodeName(node)}`}`;
    const how = row.state === "Online" ? "no longer reports" : "is not online, and so no longer reports";
    for (const { kind, text } of before.filter((old) => !reported.some((one) => one.kind === old.kind)))
      this.event("ConditionEnded", { ...about, subject: kind, text: `${title} ${how} this: ${text}.` });
    const conditions = reported.map((one) => {
      const old = before.find(({ kind }) => kind === one.kind);
      const next = one.command ?? muster`role log ${group}`;
      const name = CALLING_CONDITIONS.includes(one.kind) ? "ConditionStopsWork" : "ConditionBegan";
      if (old === undefined) this.event(name, { ...about, subject: one.kind, text: `${title}: ${one.text}.`, next });
      return { ...one, command: next, sinceMs: old?.sinceMs ?? this.now };
    });
    this.state.tables.resourceRuntime.put(id, conditions.length === 0 ? row : { ...row, conditions });
  }

  /** Log an event, so that an administrator learns that unattended work was not finished. */
  #logInterrupted(id: ResourceId): void {
    const resource = this.state.tables.resources.get(id);
    if (resource === undefined) return;
    const node = this.group(resource.group).owner;
    const where = node === null ? "" : ` on ${this.nodeName(node)}`;
    this.event("WorkInterrupted", {
      node,
      group: this.state.tables.groups.get(resource.group)?.name ?? null,
      resource: resource.name,
      text: `A run of resource '${resource.name}' was interrupted${where}: the resource was stopped during the run.`,
      next: muster`resource run ${resource.name}`,
    });
  }

  resourcesOf(group: GroupId): ResourceRecord[] {
    return this.state.resourceIdsOf(group).map((id) => this.state.tables.resources.get(id) as ResourceRecord);
  }

  /** Groups that exist, in the order of their names: the order in which they are served. */
  groupsByName(ids: readonly GroupId[]): GroupRecord[] {
    return ids
      .map((id) => this.state.tables.groups.get(id))
      .filter((group) => group !== undefined)
      .sort((left, right) => (left.name < right.name ? -1 : left.name > right.name ? 1 : 0));
  }

  nodeName(id: NodeId): string {
    return this.state.tables.nodes.get(String(id))?.name ?? this.node(id).evictedName ?? `node ${id}`;
  }

  /**
   * Caches a value for this step. It must depend only on the configuration, which cannot change while a step reacts.
   */
  once<Value>(name: string, make: () => Value): Value {
    if (!this.#memory.has(name)) this.#memory.set(name, make());
    return this.#memory.get(name) as Value;
  }

  /** The weight of what a node serves or is about to: added up once per step, then kept. */
  load(node: NodeId, weigh: (group: GroupId) => number): number {
    this.#loads ??= { weigh, byNode: new Map() };
    const known = this.#loads.byNode.get(node);
    if (known !== undefined) return known;
    const load = this.state.weighGroupsOn(node, weigh);
    this.#loads.byNode.set(node, load);
    return load;
  }

  /** After a change of what counts, beside a change of owner. */
  forgetLoads(): void {
    this.#loads = null;
  }

  #moveLoad(id: GroupId, before: GroupRow, after: GroupRow): void {
    if (this.#loads === null) return;
    const { weigh, byNode } = this.#loads;
    const weight = weigh(id);
    const add = (node: NodeId, more: number): void => {
      const load = byNode.get(node);
      if (load !== undefined) byNode.set(node, load + more);
    };
    for (const node of placesOf(before)) add(node, -weight);
    for (const node of placesOf(after)) add(node, weight);
  }

  /**
   * Rechecks the groups that no node can take, those that are unreachable or on a node with a failed adapter, and those
   * that have failed on a node that is not ready for them.
   */
  touchWaiting(): void {
    const { waiting, failedInterfaces } = this.state.placement;
    for (const id of waiting.of(WAITING)) this.touched.add(id);
    for (const id of this.state.tables.unreachable.keys()) this.touched.add(id);
    for (const { resource } of disksWithUnreadyCopy(this.state)) this.touched.add(resource.group);
    for (const node of this.state.nodeIds())
      if (failedInterfaces.count(String(node)) > 0 || needsReboot(this.state, node))
        for (const id of this.state.groupIdsOwnedBy(node)) this.touched.add(id);
    const { readiness, resources } = this.state.tables;
    for (const node of readiness.keys())
      for (const [id, { isCutOff }] of Object.entries(readiness.get(node)!.problems))
        if ((isCutOff === true || this.resource(id).state === "Failed") && resources.has(id))
          this.touched.add(resources.get(id)!.group);
  }

  // ---- events and orders ------------------------------------------

  reason(rule: ReasonRule, text: string, command?: string): Reason {
    return command === undefined ? { text, rule, sinceMs: this.now } : { text, rule, sinceMs: this.now, command };
  }

  event<Name extends ClusterEventName>(name: Name, fields: EventFields & CommandFor<Name>): EventId {
    const definition = EventCatalogue[name];
    const id = ordinalId(this.stamp.epoch, this.stamp.index, this.events.length + 1);
    const subject = fields.subject ?? (fields.group?.includes("#") === true ? fields.group : undefined);
    // For an instance, such as web#2, this is the role.
    const group = fields.group?.replace(/#.*$/, "") ?? null;
    const { resource = null, change } = fields;
    const groupId = fields.groupId ?? (group === null ? undefined : this.state.groupIdNamed(group));
    const resourceId = fields.resourceId ?? (resource === null ? undefined : this.state.resourceIdNamed(resource));
    const event: ClusterEvent = {
      id,
      code: definition.code,
      level: definition.level,
      cause: fields.cause ?? this.entry,
      wallTimeMs: this.stamp.wallTimeMs,
      clusterTimeMs: this.now,
      node: fields.node === undefined || fields.node === null ? null : this.nodeName(fields.node),
      group,
      resource,
      ...(groupId !== undefined && { groupId: originalId(groupId) }),
      ...(resourceId !== undefined && { resourceId }),
      ...(change !== undefined && { change }),
      ...(subject === undefined ? {} : { subject }),
      text: fields.text,
      next: fields.next ?? null,
    };
    this.events.push(event);
    this.#remember(event);
    return id;
  }

  order(order: Omit<Effect, "id">): EffectId {
    const id = ordinalId(this.stamp.epoch, this.stamp.index, this.effects.length + 1);
    this.effects.push({ id, ...order });
    return id;
  }

  /** The same order once more; its id makes sure that it is carried out once. */
  orderAgain(effect: Effect): void {
    this.effects.push(effect);
  }

  #remember(event: ClusterEvent): void {
    const { eventRing, events } = this.state.tables;
    const ring = eventRing.get(ONLY) ?? { first: 0, next: 0 };
    events.put(String(ring.next), event);
    const next = ring.next + 1;
    let first = ring.first;
    for (; next - first > EVENTS_KEPT; first++) events.remove(String(first));
    eventRing.put(ONLY, { first, next });
  }
}

/** A group on its way counts on both nodes. */
function placesOf(row: GroupRow): Set<NodeId> {
  return new Set([row.owner, row.movingTo].filter((node) => node !== null));
}

export function isCurrent(context: StepContext, member: Member): boolean {
  const row = context.node(member.node);
  return row.state !== "Down" && row.incarnation === member.incarnation;
}
