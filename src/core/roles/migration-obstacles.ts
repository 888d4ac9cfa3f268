import type { NodeId } from "../../model/identifiers.ts";
import type { MigrationKind } from "../../model/migrations.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { VOLUME_ACCESS } from "../../model/volumes.ts";
import { canReceiveMigrations, migrationNetworkOf } from "../networks/migration-path.ts";
import { requiresFencing } from "../state/role-claims.ts";
import type { ClusterState } from "../state/state.ts";
import { runningSpecOf, unfencedPathOf } from "../state/vms.ts";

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
  if (kind === "quick") return spec.stateDirectory === null ? "it has no StateDirectory to be saved in" : null;
  const others = state.resourceIdsOf(vm.group).map((id) => state.tables.resources.get(id)!);
  const single = others.find(({ id, type }) => id !== vm.id && type !== VOLUME_ACCESS);
  if (single !== undefined) return `'${single.name}' can be online on one node only`;
  if (others.some(({ checkpoints }) => checkpoints !== undefined)) return "it has checkpointed files";
  const path = unfencedPathOf(state, vm);
  if (path !== null) return `${path} is on storage that Muster cannot fence`;
  // The guest would run on the target before the claim of its role has moved there.
  if (requiresFencing(state.tables.groups.get(vm.group))) return "its role has RequireFencing=1";
  const node = state.tables.nodes.get(String(target));
  if (node?.addresses === undefined) return "all nodes share one machine";
  return canReceiveMigrations(state, target)
    ? null
    : `${node.name} has no address in the MigrationNetwork '${migrationNetworkOf(state)}'`;
}
