import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { MigrationKind } from "../../model/vms/migrations.ts";
import { isRunning } from "../state/group-state.ts";
import { isOfPrimary } from "../state/instances.ts";
import { replicaSetOf } from "../state/replicas.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";
import { whyNotMigrated } from "./migration-obstacles.ts";

/** How a planned move of a role is made, and what its clients notice. */
export interface MoveMethod {
  /** "restart" also for every role without a running guest. */
  readonly kind: MigrationKind;
  /** A guest would be shut down. A planned move does that only with consent. */
  readonly stopsGuest: boolean;
  /** Why a gentler way is not possible, as a clause; null = there is none, or this one was asked for. */
  readonly why: string | null;
  /** Whole sentences, beginning with "It". */
  readonly text: string;
}

/**
 * The gentlest way in which the role can move to the node now. Reads only.
 *
 * @param asked the gentlest way to consider
 * @returns null if nothing of the role runs
 */
export function howItMoves(
  state: ClusterState,
  group: GroupRecord,
  target: NodeId,
  asked: MigrationKind = "live",
): MoveMethod | null {
  const rowOf = (id: string) => state.tables.resourceRuntime.get(id);
  if (!state.someResourceOf(group.id, (id) => rowOf(id) !== undefined && isRunning(rowOf(id)!))) return null;
  if (isOfPrimary(group) && replicaSetOf(state, group) !== null) return { ...guestless, text: SWITCHOVER };
  const vm = vmOf(state, group.id);
  if (vm === undefined || rowOf(vm.id)?.state !== "Online") return guestless;
  const notLive = asked === "live" ? whyNotMigrated(state, vm, "live", target) : null;
  if (asked === "live" && notLive === null) return guestMethod("live", null);
  const unsaved = asked === "restart" ? null : whyNotMigrated(state, vm, "quick", target);
  if (asked !== "restart" && unsaved === null) return guestMethod("quick", notLive);
  const reasons = [...new Set([notLive, unsaved])].filter((one) => one !== null);
  return guestMethod("restart", reasons.join(", and ") || null);
}

const guestless: MoveMethod = {
  kind: "restart",
  stopsGuest: false,
  why: null,
  text: "It is stopped and started again. Its clients lose their connections, and wait until it is online.",
};

const SWITCHOVER = "It switches over to a replica. Its clients lose their connections, but no commit.";

const GUEST_TEXTS: Readonly<Record<MigrationKind, readonly [how: string, noticed: string]>> = {
  live: ["It migrates live", "Its clients notice a short pause, and keep their connections."],
  quick: ["It is saved and restored (quick migration)", "Its programs continue, but do not answer meanwhile."],
  restart: [
    "It is shut down and started",
    "Its clients lose their connections until it has booted. A guest that does not shut down is turned off.",
  ],
};

function guestMethod(kind: MigrationKind, why: string | null): MoveMethod {
  const [how, noticed] = GUEST_TEXTS[kind];
  return {
    kind,
    stopsGuest: kind === "restart",
    why,
    text: `${how}${why === null ? "" : `, because ${why}`}. ${noticed}`,
  };
}
