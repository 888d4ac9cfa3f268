import type { LogEntry } from "../../src/consensus/log/types.ts";
import { describeNode, nextDeadline, readinessDigestOf } from "../../src/core/index.ts";
import type { ClusterState, StepResult } from "../../src/core/index.ts";
import type { GroupRow, ResourceRow } from "../../src/core/state/records.ts";
import type { CoreInput, Effect } from "../../src/model/inputs.ts";
import type { GroupRecord } from "../../src/model/objects.ts";
import { ResourceStatus } from "../../src/model/states.ts";
import { BrokenInvariant } from "./checker.ts";
import {
  brokenRule,
  carriersOf,
  lacksAdapter,
  mayHost,
  isOfPrimary,
  isServed,
  otherInstanceOn,
  scoreOn,
  unservedRole,
  resourcesOf,
  wantsOnline,
} from "./rules.ts";

/**
 * What must hold of every step of the core, whatever led to it. The rules are written down here a second
 * time, simply and slowly, from what the state shows; the core's own verdict is not asked for.
 */
export class CoreChecks {
  #before: {
    readonly epoch: number;
    readonly index: number;
    readonly groups: ReadonlyMap<string, GroupRow>;
    readonly resources: ReadonlyMap<string, ResourceRow>;
  } | null = null;
  /** Owner changes since things are calm and no commands are sent; null = they are not. */
  #quietMoves: Map<string, string[]> | null = null;
  readonly #failedSinceMs = new Map<string, number>();

  onStep(entry: LogEntry, state: ClusterState, input: CoreInput, result: StepResult): void {
    const follows =
      this.#before !== null && this.#before.epoch === entry.epoch && this.#before.index === entry.index - 1;
    const before = follows ? this.#before : null;
    const place = `${entry.epoch}.${entry.index} (${input.kind === "command" ? input.command.verb : input.kind})`;
    this.#nothingStaysDue(place, state, entry, input);
    this.#moveIsNoRule(place, input, result);
    this.#ownersHaveReasons(place, state, result);
    this.#nothingGoesToAndFro(place, state, result);
    this.#noteFailedInterfaces(state, entry, follows);
    this.#onlyWorseIsLeft(place, state, entry, result);
    this.#instancesAreApart(place, state, result);
    if (before !== null) {
      this.#placesAreAllowed(place, state, input, before.groups);
      this.#servingRolesAvoidUnreadyNodes(place, state, before.groups, before.resources);
      for (const effect of result.effects) {
        if (effect.action === "offline")
          this.#lockIsRespected(
            place,
            state,
            input,
            effect,
            before.resources.get(effect.resource.id),
            before.groups.get(effect.group),
          );
        // An order that is repeated, or that a later decision of the same step takes back, may be out of date.
        const isNew = effect.id.startsWith(`${entry.epoch}.${entry.index}.`);
        const stands = state.tables.resourceRuntime.get(effect.resource.id)?.lastEffect === effect.id;
        if (effect.action === "online" && isNew && stands) this.#primaryIsServed(place, state, effect);
        if (effect.action === "online" && isNew && stands)
          this.#followerIsServed(place, state, effect, before.resources);
        if (effect.action === "online") this.#turnHasCome(place, state, input, effect, before.groups.get(effect.group));
      }
    }
    const { groupRuntime, resourceRuntime } = state.tables;
    this.#before = {
      epoch: entry.epoch,
      index: entry.index,
      groups: new Map(groupRuntime.keys().map((key) => [key, groupRuntime.get(key)!])),
      resources: new Map(resourceRuntime.keys().map((key) => [key, resourceRuntime.get(key)!])),
    };
  }

  /** From now on no commands are sent and nothing fails. */
  beginQuiet(): void {
    this.#quietMoves = new Map();
  }

  endQuiet(): void {
    this.#quietMoves = null;
  }

  /** A moment that stayed in the past would be the next one for ever, and no other would be checked. */
  #nothingStaysDue(place: string, state: ClusterState, entry: LogEntry, input: CoreInput): void {
    if (input.kind !== "due") return;
    const next = nextDeadline(state);
    if (next !== null && next <= entry.clusterTimeMs)
      throw new BrokenInvariant(`${place} is at ${entry.clusterTimeMs} ms, and what was due at ${next} ms still is`);
  }

  /** A move is an event: it writes nothing into the configuration (Windows: moving groups). */
  #moveIsNoRule(place: string, input: CoreInput, result: StepResult): void {
    if (input.kind !== "command" || (input.command.verb !== "group.move" && input.command.verb !== "group.cancel"))
      return;
    const written = result.changes.filter((change) => change.table !== "requests");
    if (written.length > 0)
      throw new BrokenInvariant(`${place} changed the configuration: ${JSON.stringify(written[0])}`);
  }

  #ownersHaveReasons(place: string, state: ClusterState, result: StepResult): void {
    for (const { group, to } of result.ownerChanges) {
      const row = state.tables.groupRuntime.get(group);
      const record = state.tables.groups.get(group);
      if (row === undefined || record === undefined || to === null || row.owner !== to || !wantsOnline(state, record))
        continue;
      if (row.reason.text === "" || row.reason.rule === "initial")
        throw new BrokenInvariant(`${place}: '${record.name}' got the owner ${to} without a reason`);
      if (row.cause === null)
        throw new BrokenInvariant(`${place}: '${record.name}' got the owner ${to} without a cause`);
    }
  }

  #nothingGoesToAndFro(place: string, state: ClusterState, result: StepResult): void {
    if (this.#quietMoves === null) return;
    for (const { group, from, to } of result.ownerChanges) {
      const moves = this.#quietMoves.get(group) ?? [];
      moves.push(`${from} to ${to} at ${place}`);
      this.#quietMoves.set(group, moves);
      if (moves.length > 1)
        throw new BrokenInvariant(
          `'${state.tables.groups.get(group)?.name}' changes its owner again and again although nothing ` +
            `happens: ${moves.join(", ")}`,
        );
    }
  }

  /** Two instances of a role never have one node, whatever was asked for. */
  #instancesAreApart(place: string, state: ClusterState, result: StepResult): void {
    for (const { group: id, to } of result.ownerChanges) {
      const group = state.tables.groups.get(id);
      const other = group === undefined || to === null ? undefined : otherInstanceOn(state, group, to);
      if (other !== undefined)
        throw new BrokenInvariant(`${place}: '${group!.name}' got n${to}, which has '${other.name}'`);
    }
  }

  /** What only the primary has starts where an instance is online. */
  #primaryIsServed(place: string, state: ClusterState, effect: Effect): void {
    const group = state.tables.groups.get(effect.group);
    if (group !== undefined && isOfPrimary(group) && !isServed(state, group, effect.node))
      throw new BrokenInvariant(`${place}: '${effect.resource.name}' starts on n${effect.node} without an instance`);
    if (group !== undefined && isOfPrimary(group) && scoreOn(state, group, effect.node) === -1)
      throw new BrokenInvariant(`${place}: '${effect.resource.name}' starts on n${effect.node}, which has no score`);
  }

  /** A role that is kept with a role on several nodes starts where an instance of that is online. */
  #followerIsServed(
    place: string,
    state: ClusterState,
    effect: Effect,
    before: ReadonlyMap<string, ResourceRow>,
  ): void {
    const group = state.tables.groups.get(effect.group);
    // A new rule does not apply to a role that runs already.
    const ran = state.resourceIdsOf(effect.group).some((id) => before.get(id)?.state.startsWith("Online") === true);
    const role = group === undefined || ran ? undefined : unservedRole(state, group, effect.node);
    if (role !== undefined)
      throw new BrokenInvariant(`${place}: '${group!.name}' starts on n${effect.node} without '${role.name}'`);
  }

  #noteFailedInterfaces(state: ClusterState, entry: LogEntry, follows: boolean): void {
    const { interfaceRuntime } = state.tables;
    for (const id of interfaceRuntime.keys())
      if (interfaceRuntime.get(id)!.state !== "Failed") this.#failedSinceMs.delete(id);
      // Since when is known only of what was seen to begin.
      else if (!this.#failedSinceMs.has(id)) this.#failedSinceMs.set(id, follows ? entry.clusterTimeMs : 0);
  }

  /** A role leaves an adapter that has failed for a while, for one that works; a doubt moves nothing. */
  #onlyWorseIsLeft(place: string, state: ClusterState, entry: LogEntry, result: StepResult): void {
    const { groups, groupRuntime, interfaceRuntime } = state.tables;
    for (const event of result.events.filter(({ text }) => /which has a failed adapter/.test(text))) {
      // Of a role on several nodes only the primary has an address.
      const named = (name: string): GroupRecord | undefined => groups.get(state.groupIdNamed(name) ?? "");
      const group = (named(`${event.group}#primary`) ?? named(event.group!))!;
      const { owner, movingTo } = groupRuntime.get(group.id)!;
      const from = carriersOf(state, group, owner!);
      const to = carriersOf(state, group, movingTo!);
      const isOver = from.some((id) => (this.#failedSinceMs.get(id) ?? Infinity) + 3_000 <= entry.clusterTimeMs);
      if (!isOver || !to.every((id) => interfaceRuntime.get(id)?.state === "Up"))
        throw new BrokenInvariant(`${place}: '${group.name}' leaves n${owner} for n${movingTo}, which is not better`);
    }
  }

  /** Where a role is sent that is set to online: not to a node that takes none, not against a hard rule. */
  #placesAreAllowed(place: string, state: ClusterState, input: CoreInput, before: ReadonlyMap<string, GroupRow>): void {
    // What is found running somewhere is not sent there.
    if (input.kind === "inventory") return;
    for (const id of state.tables.groupRuntime.keys()) {
      const row = state.tables.groupRuntime.get(id)!;
      const group = state.tables.groups.get(id);
      const was = before.get(id);
      const to = row.movingTo ?? row.owner;
      if (
        group === undefined ||
        to === null ||
        to === (was?.movingTo ?? was?.owner ?? null) ||
        !wantsOnline(state, group)
      )
        continue;
      // A move that was given up leaves it where it was all the time.
      if (was !== undefined && to === was.owner) continue;
      const node = describeNode(state, `n${to}`);
      const isBetter = (other: number): boolean =>
        !state.tables.quarantines.has(String(other)) &&
        other !== was?.owner &&
        row.failedOn?.includes(other) !== true &&
        resourcesOf(state, group).every((one) => !state.tables.readiness.get(String(other))?.problems[one.id]) &&
        mayHost(state, group, other);
      const isAvoidable = node.quarantinedUntil !== null && state.nodeIds().some(isBetter);
      if (node.state !== "Up" || node.stopping || isAvoidable)
        throw new BrokenInvariant(
          `${place}: '${group.name}' is sent to ${node.name}, which is ` +
            `${node.state}${node.stopping ? ", stopping" : ""}${node.quarantinedUntil !== null ? ", quarantined" : ""}`,
        );
      if (lacksAdapter(state, group, to))
        throw new BrokenInvariant(`${place}: '${group.name}' is sent to ${node.name}, which has no adapter for it`);
      if (state.tables.affinityIgnored.get(id)?.node === to) continue;
      const broken = brokenRule(state, group, to);
      if (broken !== null)
        throw new BrokenInvariant(`${place}: '${group.name}' is sent to ${node.name}, but ${broken}`);
    }
  }

  /** A role that serves does not set out for a node that has reported that it could not start it. */
  #servingRolesAvoidUnreadyNodes(
    place: string,
    state: ClusterState,
    groupsBefore: ReadonlyMap<string, GroupRow>,
    resourcesBefore: ReadonlyMap<string, ResourceRow>,
  ): void {
    for (const [id, was] of groupsBefore) {
      const { movingTo = null, moveKind } = state.tables.groupRuntime.get(id) ?? {};
      const group = state.tables.groups.get(id);
      if (group === undefined || movingTo === null || was.movingTo !== null || moveKind === "failover") continue;
      const resources = resourcesOf(state, group);
      if (was.announced !== "Online" || resources.some((one) => resourcesBefore.get(one.id)?.state !== "Online"))
        continue;
      // A primary whose instance declines must stop in any case, and then a node that is not ready is its last resort.
      if (resources.some((one) => state.tables.resourceRuntime.get(one.id)?.reason.rule === "provider stopped"))
        continue;
      const problems = state.tables.readiness.get(String(movingTo))?.problems ?? {};
      const missing = resources.find((one) => problems[one.id]?.digest === readinessDigestOf(one));
      if (missing !== undefined)
        throw new BrokenInvariant(`${place}: '${group.name}' moves to n${movingTo}, which lacks '${missing.name}'`);
    }
  }

  /** A locked resource is stopped only by force. */
  #lockIsRespected(
    place: string,
    state: ClusterState,
    input: CoreInput,
    effect: Effect,
    before: ResourceRow | undefined,
    group: GroupRow | undefined,
  ): void {
    if (before === undefined || (before.status & ResourceStatus.LockedMode) === 0 || before.state !== "Online") return;
    // The very report that starts a queued move shows that it is no longer locked.
    if (((state.tables.resourceRuntime.get(effect.resource.id)?.status ?? 0) & ResourceStatus.LockedMode) === 0) return;
    // A lock does not protect what has lost what it depends on.
    if (state.tables.resourceRuntime.get(effect.resource.id)?.reason.rule === "provider failed") return;
    const now = state.tables.groupRuntime.get(effect.group);
    if (group?.ignoreLocked === true || now?.ignoreLocked === true || now === undefined) return;
    if (input.kind === "command" && /"(ignoreLocked|force)":true/.test(JSON.stringify(input.command))) return;
    throw new BrokenInvariant(`${place}: '${effect.resource.name}' is locked and ordered offline: ${effect.reason}`);
  }

  /** A role that is started for the first time starts after what it waits for, or after it has waited long enough. */
  #turnHasCome(
    place: string,
    state: ClusterState,
    input: CoreInput,
    effect: Effect,
    before: GroupRow | undefined,
  ): void {
    const group = state.tables.groups.get(effect.group);
    if (group === undefined || before === undefined || before.startGate !== "waiting" || before.startedAtMs !== null)
      return;
    if (
      input.kind === "inventory" ||
      (input.kind === "command" && input.command.verb === "group.move" && input.command.highPriorityStart === true)
    )
      return;
    const timeoutS = Number(state.tables.cluster.get("-")?.properties["GroupDependencyTimeout"] ?? 600);
    const nowMs = state.tables.position.get("-")!.clusterTimeMs;
    if (nowMs >= (before.gateSinceMs ?? nowMs) + 1_000 * timeoutS) return;
    // A role that was found running has had its turn. On hold, its gate opens only at the release.
    if (resourcesOf(state, group).some(({ id }) => state.tables.resourceRuntime.get(id)?.state === "Online")) return;
    for (const name of providersOf(state, group))
      throw new BrokenInvariant(`${place}: '${group.name}' is started before '${name}' is online`);
  }
}

/** Roles it waits for by name that are not online; sets have tests of their own. */
function providersOf(state: ClusterState, group: GroupRecord): string[] {
  return (group.startsAfter ?? []).flatMap((id) => {
    const provider = state.tables.groups.get(id);
    return provider === undefined || state.tables.groupRuntime.get(id)?.announced === "Online" ? [] : [provider.name];
  });
}
