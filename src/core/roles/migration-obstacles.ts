import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { isMigrationProblem } from "../../model/roles/readiness.ts";
import type { MigrationKind } from "../../model/vms/migrations.ts";
import { canReceiveMigrations, migrationNetworkOf } from "../networks/migration-path.ts";
import { whyMountsForbid } from "../state/guest-mounts.ts";
import { readinessProblem } from "../state/readiness.ts";
import { requiresFencing } from "../state/role-claims.ts";
import { asRunning } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { runningSpecOf } from "../state/vms.ts";

/** Why a running VM cannot move to the node in this way, as a clause; null = it can. */
export function whyNotMigrated(
  state: ClusterState,
  vm: ResourceRecord,
  kind: MigrationKind,
  target: NodeId,
): string | null {
  const spec = runningSpecOf(state, vm);
  if (kind === "restart") return null;
  if (spec === null) return "its settings are invalid";
  // A registration belongs to an iSCSI session, and the guest would not notice that it has a new one.
  const shared = spec.disks.find((disk) => disk.kind === "iscsi");
  if (shared !== undefined) return `the guest would lose its reservations on the shared disk '${shared.name}'`;
  const lack = readinessProblem(state, vm, target)?.text ?? "";
  if (isMigrationProblem(lack) && asRunning(state, vm) !== vm)
    return `${state.tables.nodes.get(String(target))?.name} could not receive it: ${lack}`;
  if (kind === "quick") return whyNotSaved(state, vm.id);
  if (state.tables.resourceRuntime.get(vm.id)?.conditions?.some((one) => one.kind === "guestPaused") === true)
    return "the guest is paused until its storage has space";
  const others = state.resourceIdsOf(vm.group).map((id) => state.tables.resources.get(id)!);
  const single = others.find(({ id, type }) => id !== vm.id && !traitsOf(type).mayOverlap);
  if (single !== undefined) return `'${single.name}' can be online on one node only`;
  if (others.some(({ checkpoints }) => checkpoints !== undefined)) return "it has checkpointed files";
  const unfit = whyMountsForbid(state, vm, target);
  if (unfit !== null) return unfit;
  // The guest would run on the target before the claim of its role has moved there.
  if (requiresFencing(state.tables.groups.get(vm.group))) return "its role has RequireFencing=yes";
  const node = state.tables.nodes.get(String(target));
  if (node?.addresses === undefined) return "all nodes share one machine";
  return canReceiveMigrations(state, target)
    ? null
    : `${node.name} has no address in the MigrationNetwork '${migrationNetworkOf(state)}'`;
}

/** Why the memory of a VM cannot be saved now, as a clause; null = nothing is known against it. */
export function whyNotSaved(state: ClusterState, id: ResourceId): string | null {
  const spec = runningSpecOf(state, state.tables.resources.get(id)!);
  if (spec?.stateDirectory === null) return "it has no StateDirectory to be saved in";
  return state.tables.resourceRuntime.get(id)?.saveProblem || null;
}
