import { EventCatalogue } from "../../../model/events.ts";
import type { ClusterEvent, EventName } from "../../../model/events.ts";
import type { PastView } from "../../../model/history.ts";
import { isCoreRole } from "../../../model/roles/core-roles.ts";
import { roleChangeOf } from "../../../model/roles/names.ts";

/** Reconstructs the states of each node and role over time from events. */

export interface Stretch {
  readonly fromMs: number;
  readonly untilMs: number;
  /** As the state marks know it; "" = not known. */
  readonly state: string;
  /** For a role, its node at the time. */
  readonly node: string | null;
  /** The cause of this state. */
  readonly text: string;
}

export interface Lane {
  readonly kind: "node" | "role";
  readonly name: string;
  readonly stretches: readonly Stretch[];
  /** Something happened to it in this time. */
  readonly isBusy: boolean;
}

/** The state of what does not exist yet, or no longer. */
export const ABSENT = "absent";

type Start = Pick<PastView, "nodes" | "groups">;
type Next = Pick<Stretch, "state" | "node">;

const nodeStates: Partial<Record<EventName, string>> = {
  NodeUp: "Up",
  NodeResumed: "Up",
  NodeDown: "Down",
  NodeLeft: "Down",
  NodeAdded: "Joining",
  NodeEvicted: ABSENT,
  NodePaused: "Paused",
  DrainStarted: "Paused",
};
const roleStates: Partial<Record<EventName, string>> = {
  GroupOnline: "Online",
  GroupOffline: "Offline",
  GroupFailover: "Pending",
  GroupMoving: "Pending",
  GroupPlaced: "Pending",
  ResourceFailed: "Pending",
  GroupNotOnline: "Failed",
  GroupWaiting: "Failed",
  GroupBlocked: "Failed",
  GroupAwaitsDisk: "Failed",
  GroupHasNoNode: "Failed",
  FailoverThresholdExceeded: "Failed",
};

function byCode(states: Partial<Record<EventName, string>>): ReadonlyMap<number, string> {
  return new Map(Object.entries(states).map(([name, state]) => [EventCatalogue[name as EventName].code, state]));
}

const nodeCodes = byCode(nodeStates);
const roleCodes = byCode(roleStates);

/**
 * @param events of this time, oldest first
 * @param start as it was at its beginning; null = not known
 */
export function lanesOf(
  events: readonly ClusterEvent[],
  start: Start | null,
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): Lane[] {
  const lanes = new Map<string, Building>();
  const laneOf = (kind: Lane["kind"], name: string, first: Next): Building => {
    const key = `${kind} ${name}`;
    const known = lanes.get(key) ?? new Building(kind, name, { ...first, fromMs, untilMs, text: "" });
    lanes.set(key, known);
    return known;
  };
  for (const { name, state } of start?.nodes ?? []) laneOf("node", name, { state, node: null });
  for (const { name, state, ownerNode } of start?.groups ?? []) laneOf("role", name, { state, node: ownerNode });
  for (const event of events) {
    const { code, node, group } = event;
    const { name: former = "", change } = roleChangeOf(event) ?? {};
    if (change === "changed" && group !== null && former !== group) {
      // A renamed role continues in the lane of its new name.
      const before = laneOf("role", former, { state: "", node: null });
      laneOf("role", group, { state: ABSENT, node: null }).becomes(before.now, event);
      before.becomes({ state: ABSENT, node: null }, event);
    }
    const isNew = change === "created" || code === EventCatalogue.NodeAdded.code;
    const first = { state: isNew ? ABSENT : "", node: null };
    const nodeState = nodeCodes.get(code);
    const roleState = change === "created" ? "Offline" : change === "deleted" ? ABSENT : roleCodes.get(code);
    if (nodeState !== undefined && node !== null)
      laneOf("node", node, first).becomes({ state: nodeState, node: null }, event);
    if (roleState === undefined || group === null) continue;
    const lane = laneOf("role", group, first);
    // The resources of a deleted role stop after it is gone.
    if (lane.now.state === ABSENT && !isNew) continue;
    // A role that is stopped on purpose can move, and stays stopped.
    const isStopped =
      lane.now.state === "Offline" && roleState === "Pending" && code === EventCatalogue.GroupMoving.code;
    lane.becomes({ state: isStopped ? "Offline" : roleState, node }, event);
  }
  return [...lanes.values()]
    .map((lane) => lane.done(untilMs))
    .filter(({ kind, name }) => kind === "node" || !isCoreRole(name));
}

class Building {
  readonly #kind: Lane["kind"];
  readonly #name: string;
  readonly #done: Stretch[] = [];
  #last: Stretch;

  constructor(kind: Lane["kind"], name: string, first: Stretch) {
    this.#kind = kind;
    this.#name = name;
    this.#last = first;
  }

  get now(): Next {
    return this.#last;
  }

  becomes({ state, node }: Next, { wallTimeMs, text }: ClusterEvent): void {
    if (state === this.#last.state && node === this.#last.node) return;
    const atMs = Math.max(wallTimeMs, this.#last.fromMs);
    this.#done.push({ ...this.#last, untilMs: atMs });
    this.#last = { state, node, text, fromMs: atMs, untilMs: atMs };
  }

  done(untilMs: number): Lane {
    const stretches = [...this.#done, { ...this.#last, untilMs }].filter((one) => one.untilMs > one.fromMs);
    return { kind: this.#kind, name: this.#name, stretches, isBusy: this.#done.length > 0 };
  }
}
