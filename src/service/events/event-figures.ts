import type { ClusterState } from "../../core/index.ts";
import { EVENT_LEVELS } from "../../model/event-levels.ts";
import type { EventLevel } from "../../model/event-levels.ts";
import { EventCatalogue } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";

/** How long a role was not online although it should have been. */
export interface Outages {
  readonly count: number;
  readonly totalMs: number;
  readonly lastMs: number;
}

/** Event counters since this node's service started. */
export class EventFigures {
  readonly #levels = new Map<EventLevel, number>(EVENT_LEVELS.map((level) => [level, 0]));
  readonly #outages = new Map<string, Outages>();
  /** Roles that were stopped on purpose. */
  readonly #stopped = new Set<string>();

  /** @param state after the step that the event is from; null = a node wrote it down for itself */
  onEvent({ level, code, group: name, clusterTimeMs }: ClusterEvent, state: ClusterState | null): void {
    this.#levels.set(level, this.#levels.get(level)! + 1);
    const group = state?.groupIdNamed(name ?? "");
    if (group === undefined || state === null) return;
    if (code === EventCatalogue.GroupOffline.code) this.#stopped.add(group);
    if (code !== EventCatalogue.GroupOnline.code || this.#stopped.delete(group)) return;
    const endedMs = lastServed(state, group);
    if (endedMs === null) return;
    const { count, totalMs } = this.outagesOf(group);
    const lastMs = Math.max(0, clusterTimeMs - endedMs);
    this.#outages.set(group, { count: count + 1, totalMs: totalMs + lastMs, lastMs });
  }

  get levels(): ReadonlyMap<EventLevel, number> {
    return this.#levels;
  }

  /** @param role its id */
  outagesOf(role: string): Outages {
    return this.#outages.get(role) ?? { count: 0, totalMs: 0, lastMs: 0 };
  }
}

/** When the role was online last, in cluster time. One that runs on several nodes is not gone with one of them. */
function lastServed(state: ClusterState, id: string): number | null {
  if (state.tables.groups.get(id)?.instances !== undefined) return null;
  const ended = state.resourceIdsOf(id).map((one) => state.tables.resourceRuntime.get(one)?.servedUntilMs ?? 0);
  const lastMs = Math.max(0, ...ended);
  return lastMs === 0 ? null : lastMs;
}
