import type { BackupStatus } from "../../model/backups/views.ts";
import type { DomainView } from "../../model/domain.ts";
import type { FileServerView } from "../../model/file-servers/settings.ts";
import type { PoolView } from "../../model/pools/records.ts";
import type { ReplicaSetView } from "../../model/replicas/views.ts";
import { countRoles } from "../../model/roles/core-roles.ts";
import type { ReadinessView } from "../../model/roles/readiness.ts";
import type { StandbyView } from "../../model/standby/pairing.ts";
import { GroupState, NodeState, ResourceState } from "../../model/states.ts";
import type { Availability, Period } from "../../model/status/availability.ts";
import { COPY_STATES } from "../../model/storage/disks.ts";
import type { DiskView } from "../../model/storage/disks.ts";
import type { IscsiTargetView } from "../../model/storage/iscsi.ts";
import { VOLUME_STATES } from "../../model/storage/volumes.ts";
import type { VolumeView } from "../../model/storage/volumes.ts";
import type { UpdateRunSummary } from "../../model/updates/records.ts";
import type {
  GroupView,
  NetworkInterfaceView,
  NetworkView,
  NodeView,
  QuorumView,
  ResourceView,
} from "../../model/views.ts";
import type { VmView } from "../../model/vms/requests.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";
import type { OutageFigures } from "../../service/events/downtimes.ts";
import { backupFamilies } from "./backups.ts";
import { poolFamilies } from "./pools.ts";
import { replicaFamilies } from "./replicas.ts";
import { standbyFamilies } from "./standby.ts";
import { updateFamilies } from "./updates.ts";
import { vmFamilies } from "./vms.ts";

/** The cluster as all nodes of its view know it. */
export interface ViewFigures {
  readonly nodes: readonly NodeView[];
  readonly groups: readonly GroupView[];
  readonly resources: readonly ResourceView[];
  readonly disks: readonly DiskView[];
  readonly pools: readonly PoolView[];
  readonly backups: BackupStatus;
  readonly standby: StandbyView;
  readonly iscsiTargets: readonly IscsiTargetView[];
  readonly replicas: readonly ReplicaSetView[];
  readonly vms: readonly VmView[];
  readonly volumes: readonly VolumeView[];
  readonly fileServers: readonly FileServerView[];
  readonly domain: DomainView["joined"];
  readonly updates: readonly UpdateRunSummary[];
  readonly networks: readonly NetworkView[];
  readonly interfaces: readonly NetworkInterfaceView[];
  readonly quorum: QuorumView;
  readonly isOnHold: boolean;
  readonly readiness: readonly Omit<ReadinessView, "ageMs">[];
  readonly outagesOf: (roleId: string) => OutageFigures;
  readonly availabilityOf: (roleId: string) => Readonly<Record<Period, Availability>>;
}

/** @param own labels of what each node counts for itself; all else is the same from every node */
export function viewFamilies(view: ViewFigures, own: Labels): string[] {
  return [
    ...nodeFamilies(view, own),
    ...roleFamilies(view, own),
    ...outageFamilies(view, own),
    ...readinessFamilies(view, own),
    conditionFamily(view, own),
    reachableFamily(view, own),
    ...copyFamilies(view, own),
    ...poolFamilies(view.pools, own),
    ...backupFamilies(view.backups, own),
    ...standbyFamilies(view.standby, own),
    ...replicaFamilies(view.replicas, own),
    ...iscsiFamilies(view, own),
    ...vmFamilies(view.vms, own),
    ...volumeFamilies(view, own),
    ...fileServerFamilies(view, own),
    domainFamily(view, own),
    ...updateFamilies(view.updates, own),
    ...quorumFamilies(view, own),
    ...networkFamilies(view, own),
  ];
}

function conditionFamily({ groups }: ViewFigures, { cluster = "" }: Labels): string {
  const samples = groups.flatMap(({ name: role, conditions = [] }) =>
    conditions.map(({ resource, kind }): Sample => [{ cluster, role, resource, kind }, 1]),
  );
  return family("muster_resource_condition", "gauge", "1 for each lasting condition, such as a paused guest.", samples);
}

function reachableFamily({ groups }: ViewFigures, { cluster = "" }: Labels): string {
  const samples = groups.flatMap(({ name: role, clientCheck: { state } = { state: "notChecked" } }): Sample[] =>
    state === "notChecked" ? [] : [[{ cluster, role }, Number(state === "reachable")]],
  );
  const help = "1 if another node reaches the role's ports, 0 if it no longer does. Absent if that is not checked.";
  return family("muster_role_reachable", "gauge", help, samples);
}

function copyFamilies({ disks }: ViewFigures, { cluster = "" }: Labels): string[] {
  const samples = disks.flatMap(({ name, copies }) =>
    copies.map(({ node, isComplete }): Sample => [{ cluster, disk: name, member: node }, Number(isComplete)]),
  );
  const states = disks.flatMap(({ name, copies }) =>
    copies.flatMap((copy) =>
      COPY_STATES.map((state): Sample => [
        { cluster, disk: name, member: copy.node, state },
        Number(copy.state === state),
      ]),
    ),
  );
  return [
    family("muster_disk_copy_complete", "gauge", "1 = this copy of a replicated disk has every write.", samples),
    family("muster_disk_copy_state", "gauge", "1 = this copy of a replicated disk is in this state.", states),
  ];
}

function iscsiFamilies({ iscsiTargets }: ViewFigures, { cluster = "" }: Labels): string[] {
  const disks = iscsiTargets.flatMap(({ role, name: target, state, disks }) =>
    disks.map((disk) => ({ labels: { cluster, role, target, disk: disk.name }, disk, states: [state, disk.state] })),
  );
  const failed = disks.map(({ labels, states }): Sample => [labels, Number(states.includes("Failed"))]);
  const sizes = disks.map(({ labels, disk }): Sample => [labels, disk.sizeBytes]);
  const online = iscsiTargets.map(({ role, name: target, state }): Sample => {
    return [{ cluster, role, target }, Number(state === "Online")];
  });
  return [
    family("muster_iscsi_target_online", "gauge", "1 = its server has confirmed that it serves the target.", online),
    family(
      "muster_iscsi_disk_failed",
      "gauge",
      "1 = its server runs, but has a problem with the virtual disk.",
      failed,
    ),
    family("muster_iscsi_disk_size_bytes", "gauge", "The configured size of the virtual disk.", sizes),
  ];
}

function volumeFamilies({ volumes, groups }: ViewFigures, { cluster = "" }: Labels): string[] {
  const each = (value: (volume: VolumeView) => number | null): Sample[] =>
    volumes.flatMap((volume): Sample[] => {
      const known = value(volume);
      return known === null ? [] : [[{ cluster, volume: volume.name }, known]];
    });
  const states = volumes.flatMap(({ name: volume, nodes }) =>
    nodes.flatMap(({ node: member, state: now }) =>
      VOLUME_STATES.map((state): Sample => [{ cluster, volume, member, state }, Number(state === now)]),
    ),
  );
  return [
    family("muster_volume_state", "gauge", "1 for the state that the shared volume has on the member.", states),
    family(
      "muster_volume_wanted",
      "gauge",
      "1 = the shared volume is set to online, and is not in maintenance.",
      each(({ role, isInMaintenance }) =>
        Number(!isInMaintenance && groups.some(({ name, wantedState }) => name === role && wantedState === "Online")),
      ),
    ),
    family(
      "muster_volume_maintenance",
      "gauge",
      "1 = the shared volume is in maintenance.",
      each(({ isInMaintenance }) => Number(isInMaintenance)),
    ),
    family(
      "muster_volume_size_bytes",
      "gauge",
      "Size of its file system, while its server is online.",
      each(({ sizeBytes }) => sizeBytes),
    ),
    family(
      "muster_volume_free_ratio",
      "gauge",
      "The share of that which is free, in steps of 0.01.",
      each(({ freePercent }) => (freePercent === null ? null : freePercent / 100)),
    ),
  ];
}

function fileServerFamilies({ fileServers }: ViewFigures, { cluster = "" }: Labels): string[] {
  const serving = fileServers.map(({ role, nodes }): Sample => [{ cluster, role }, nodes.length]);
  const samples = fileServers
    .flatMap(({ shares }) => shares)
    .map(({ role, name: share, protocol, state }): Sample => {
      return [{ cluster, role, share, protocol }, Number(state === "Online")];
    });
  return [
    family("muster_file_server_nodes", "gauge", "On how many nodes the file server is online.", serving),
    family("muster_share_online", "gauge", "1 = the file server has confirmed that it serves the share.", samples),
  ];
}

function domainFamily({ domain }: ViewFigures, { cluster = "" }: Labels): string {
  return family(
    "muster_domain_password_changed_timestamp_seconds",
    "gauge",
    "When the password of the cluster's account in Active Directory was last changed.",
    domain === null ? [] : [[{ cluster, domain: domain.domain }, Math.floor(domain.changedAtWallMs / 1_000)]],
  );
}

function nodeFamilies({ nodes, isOnHold }: ViewFigures, own: Labels): string[] {
  const { cluster = "" } = own;
  const each = (value: (node: NodeView) => boolean): Sample[] =>
    nodes.map((node) => [{ cluster, member: node.name }, Number(value(node))]);
  return [
    family(
      "muster_node_up",
      "gauge",
      "1 = the member is up; a paused one is up as well.",
      each(({ state }) => state === "Up" || state === "Paused"),
    ),
    family(
      "muster_node_paused",
      "gauge",
      "1 = the member is paused and takes no roles.",
      each(({ state }) => state === "Paused"),
    ),
    family(
      "muster_node_quarantined",
      "gauge",
      "1 = the member is quarantined, because it left too often.",
      each(({ quarantinedUntil }) => quarantinedUntil !== null),
    ),
    family("muster_nodes", "gauge", "Nodes by state.", byState(own, Object.keys(NodeState), nodes)),
    family("muster_on_hold", "gauge", "1 = the cluster is on hold and repairs nothing by itself.", [
      [own, Number(isOnHold)],
    ]),
  ];
}

function readinessFamilies({ readiness }: ViewFigures, { cluster = "" }: Labels): string[] {
  return [
    family(
      "muster_node_readiness_checked",
      "gauge",
      "1 = the member has checked whether it could start the roles as they are configured now.",
      readiness.map(({ node, isChecked }): Sample => [{ cluster, member: node }, Number(isChecked)]),
    ),
    family(
      "muster_group_not_ready",
      "gauge",
      "1 for each member that could not start the role, or could not check that.",
      readiness.flatMap(({ node, problems }) =>
        [...new Set(problems.map(({ role }) => role))].map((group): Sample => [
          { cluster, role: group, member: node },
          1,
        ]),
      ),
    ),
  ];
}

function roleFamilies({ groups, resources }: ViewFigures, own: Labels): string[] {
  const { cluster = "" } = own;
  const each = (value: (group: GroupView) => number): Sample[] =>
    groups.map((group) => [{ cluster, role: group.name }, value(group)]);
  const { inState } = countRoles(groups);
  const counts = Object.keys(GroupState).map((state): Sample => [{ ...own, state }, inState(state)]);
  return [
    family("muster_groups", "gauge", "Roles by state, as muster status counts them.", counts),
    family(
      "muster_group_online",
      "gauge",
      "1 = the role is online.",
      each(({ state }) => Number(state === "Online")),
    ),
    family(
      "muster_group_wanted",
      "gauge",
      "1 = the role is set to online.",
      each(({ wantedState }) => Number(wantedState === "Online")),
    ),
    family(
      "muster_group_owner",
      "gauge",
      "1 for the member that owns the role, online or not.",
      groups.flatMap(({ name, ownerNode }): Sample[] =>
        ownerNode === null ? [] : [[{ cluster, role: name, member: ownerNode }, 1]],
      ),
    ),
    family(
      "muster_group_failovers",
      "gauge",
      "Failovers of the role within its FailoverPeriod.",
      each(({ failovers }) => failovers.count),
    ),
    family(
      "muster_group_failovers_allowed",
      "gauge",
      "Failovers allowed before the role stays failed.",
      each(({ failovers }) => failovers.threshold),
    ),
    family("muster_resources", "gauge", "Resources by state.", byState(own, Object.keys(ResourceState), resources)),
    family(
      "muster_resource_online",
      "gauge",
      "1 = the resource is online.",
      resources.map(({ group, name, state }) => [{ cluster, role: group, resource: name }, Number(state === "Online")]),
    ),
  ];
}

function outageFamilies({ groups, outagesOf, availabilityOf }: ViewFigures, own: Labels): string[] {
  const { cluster = "" } = own;
  // Each node counts what it has seen.
  const seen = (value: (outages: OutageFigures) => number): Sample[] =>
    groups.map(({ id, name }) => [{ ...own, role: name }, value(outagesOf(id))]);
  return [
    family(
      "muster_group_outages_total",
      "counter",
      "How often the role was down, moves included, since the service of the node was started.",
      seen(({ count }) => count),
    ),
    family(
      "muster_group_outage_seconds_total",
      "counter",
      "Total length of those outages.",
      seen(({ totalMs }) => totalMs / 1_000),
    ),
    family(
      "muster_group_last_outage_seconds",
      "gauge",
      "Duration of the last outage of the role.",
      seen(({ lastMs }) => lastMs / 1_000),
    ),
    family(
      "muster_group_availability_ratio",
      "gauge",
      "The share of the last day, month (30 days) or year in which the role served, while it was set to online.",
      groups.flatMap(({ id, name }) =>
        Object.entries(availabilityOf(id)).flatMap(([period, { ratio }]): Sample[] =>
          ratio === null ? [] : [[{ cluster, role: name, period }, ratio]],
        ),
      ),
    ),
  ];
}

function quorumFamilies({ quorum }: ViewFigures, own: Labels): string[] {
  const { cluster = "" } = own;
  const { votes, needed, held, nodes, witness } = quorum;
  return [
    family("muster_quorum_votes", "gauge", "All votes.", [[own, votes]]),
    family("muster_quorum_votes_needed", "gauge", "Votes that the cluster needs for quorum.", [[own, needed]]),
    family("muster_quorum_votes_held", "gauge", "Votes that are here.", [[own, held]]),
    family(
      "muster_node_votes",
      "gauge",
      "Votes that the member has now.",
      nodes.map(({ node, vote }) => [{ cluster, member: node }, vote]),
    ),
    family(
      "muster_witness_up",
      "gauge",
      "1 = the witness answers.",
      witness === null ? [] : [[{ ...own, kind: witness.kind }, Number(witness.state === "Online")]],
    ),
  ];
}

function networkFamilies({ networks, interfaces }: ViewFigures, { cluster = "" }: Labels): string[] {
  return [
    family(
      "muster_network_up",
      "gauge",
      "1 = the nodes reach each other on the network.",
      networks.map(({ name, state }) => [{ cluster, network: name }, Number(state === "Up")]),
    ),
    family(
      "muster_interface_up",
      "gauge",
      "1 = the adapter of the member works.",
      interfaces.map(({ node, network, adapter, state }) => [
        { cluster, member: node, network, adapter },
        Number(state === "Up"),
      ]),
    ),
  ];
}

/** Every state has its line: a rule over one that is absent would never fire. */
function byState(own: Labels, states: readonly string[], objects: readonly { readonly state: string }[]): Sample[] {
  return states.map((state) => [{ ...own, state }, objects.filter((object) => object.state === state).length]);
}
