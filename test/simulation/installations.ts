import { readinessDigestOf } from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import type { Member, NodeId } from "../../src/model/identifiers.ts";
import type { ResourceRecord } from "../../src/model/objects.ts";
import type { ReadinessReport } from "../../src/model/roles/readiness.ts";
import { FILE_SERVER, isOnFileServer } from "./guests.ts";
import type { World } from "./world.ts";

/** Programs that disappear from nodes and come back, and what the readiness checks of the nodes make of that. */
export class Installations {
  readonly #world: World;
  /** As "node resource". */
  readonly #missing = new Set<string>();

  constructor(world: World) {
    this.#world = world;
  }

  /** One program is missing for a while on one node, or on all but one. */
  disturb(state: ClusterState | undefined): void {
    const { random, slots, scheduler, trace } = this.#world;
    const ids = state?.tables.resources.keys() ?? [];
    if (ids.length === 0) return;
    const [id, { node }] = [random.pick(ids), random.pick(slots)];
    const isAllButOne = random.chance(0.4);
    const keys = slots.filter((slot) => (slot.node === node) !== isAllButOne).map((slot) => `${slot.node} ${id}`);
    trace.add(scheduler.nowMs, node, "missing", keys.join(", "));
    for (const key of keys) this.#missing.add(key);
    scheduler.after(random.integer(500, 8_000), () => keys.forEach((key) => this.#missing.delete(key)));
  }

  heal(): void {
    this.#missing.clear();
  }

  lacks(node: NodeId, { id }: ResourceRecord): boolean {
    return this.#missing.has(`${node} ${id}`);
  }

  /** What the node would report now; null = the state shows that already. */
  newsOf({ node, incarnation }: Member, state: ClusterState): ReadinessReport | null {
    const { readiness, resources } = state.tables;
    const problems = resources
      .keys()
      .map((id) => resources.get(id)!)
      .filter((resource) => this.lacks(node, resource))
      .map((resource) => ({ resource: resource.id, digest: readinessDigestOf(resource), text: "it is not installed" }));
    const row = readiness.get(String(node));
    const isShown =
      row?.incarnation === incarnation &&
      row.checked === state.readinessDigest &&
      String(Object.keys(row.problems)) === String(problems.map(({ resource }) => resource));
    const hasMount = resources.keys().some((id) => isOnFileServer(resources.get(id)!));
    return isShown
      ? null
      : { checked: state.readinessDigest, problems, ...(hasMount && { mounts: { [FILE_SERVER]: "" } }) };
  }
}
