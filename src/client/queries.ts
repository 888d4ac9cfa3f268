import type { AlertView } from "../model/alerts/records.ts";
import type { BackupList, BackupStatus } from "../model/backups/views.ts";
import type { ResourceTypeAnswer } from "../model/calls.ts";
import type { ClusterDocument } from "../model/cluster-document.ts";
import type { DomainView } from "../model/domain.ts";
import type { Explanation, NodeExplanation, QuorumExplanation, ResourceExplanation } from "../model/explanations.ts";
import type { FileServerView, ShareView } from "../model/file-servers/settings.ts";
import type { RealmView } from "../model/logins/realms.ts";
import type { SecondFactorView } from "../model/logins/second-factors.ts";
import type { UserView } from "../model/logins/users.ts";
import type { OperationView } from "../model/operations.ts";
import type { DiskSnapshotView, PoolView } from "../model/pools/records.ts";
import type { PostgresqlView } from "../model/replicas/postgresql.ts";
import type { ReplicaSetView } from "../model/replicas/views.ts";
import type { ReadinessView } from "../model/roles/readiness.ts";
import type { StandbyView } from "../model/standby/pairing.ts";
import type { DiskView } from "../model/storage/disks.ts";
import type { IscsiTargetView } from "../model/storage/iscsi.ts";
import type { VolumeView } from "../model/storage/volumes.ts";
import type { UpdateRunSummary, UpdateRunView, UpdateStatus } from "../model/updates/records.ts";
import type { NodeUsage, UsageView } from "../model/usage.ts";
import type {
  AffinityRuleView,
  ClusterView,
  FaultDomainView,
  GroupSetView,
  GroupView,
  LeaseView,
  NetworkInterfaceView,
  NetworkView,
  NodeInformation,
  NodeView,
  QuorumView,
  ResourceTypeView,
  ResourceView,
} from "../model/views.ts";
import type { ImageView } from "../model/vms/images.ts";
import type { VmView } from "../model/vms/requests.ts";

/** The cluster as the answering node sees it. */
export type ClusterAnswer = ClusterView & ResponderAnswer;

/** The part of that answer whose cost does not grow with the cluster. */
export interface ResponderAnswer {
  /** Of the cluster. */
  readonly name: string;
  readonly answeredBy: {
    readonly node: string;
    readonly phase: string;
    /** The reason why the node is out; null = it is in an active view. */
    readonly reason: string | null;
    readonly version: string;
  };
}

/** A node, with what its own service reports; null = it does not answer. */
export type NodeAnswer = NodeView & { readonly information: NodeInformation | null };

/** All queries, declared once: the API's route, the typed client and the reference follow from it. */
export interface Query<Answer = unknown> {
  /** Below /v1; a part with a colon is a name. */
  readonly path: string;
  /** A summary of the query, such as "All roles". */
  readonly description: string;
  /** The name is unique only within a role. This query parameter names the role, if several have such an object. */
  readonly narrowedBy?: "role" | "group";
  /** For the compiler alone: there is no such value. */
  readonly Answer?: Answer;
}

function query<Answer>(path: string, description: string, narrowedBy?: Query["narrowedBy"]): Query<Answer> {
  return { path, description, narrowedBy };
}

/** By noun and verb, as people know them: "role list". */
export const queries = {
  "cluster show": query<ClusterAnswer>("/cluster", "The cluster, and what is not healthy"),
  "cluster responder": query<ResponderAnswer>("/responder", "The responding node, and whether it is an active member"),
  "cluster export": query<ClusterDocument>("/document", "The configuration as a document: what differs from defaults"),
  "cluster domain": query<DomainView>("/domain", "The cluster's domain, and the names that it registers there"),
  "node list": query<readonly NodeAnswer[]>("/nodes", "All nodes"),
  "node show": query<NodeAnswer>("/nodes/:node", "One node, with the process ids of its service and monitors"),
  "node why": query<NodeExplanation>("/nodes/:node/why", "Explain the state of a node"),
  "node usage": query<UsageView>("/nodes/:node/usage", "Processor, memory and disk use of a node in the last hour"),
  "usage list": query<readonly NodeUsage[]>("/usage", "Processor, memory and disk use of all nodes now"),
  "readiness list": query<readonly ReadinessView[]>("/readiness", "Which roles each node could not start, and why"),
  "role list": query<readonly GroupView[]>("/groups", "All roles"),
  "role show": query<GroupView>("/groups/:group", "One role"),
  "role why": query<Explanation>("/groups/:group/why", "Explain the state and placement of a role"),
  "role usage": query<UsageView>("/groups/:group/usage", "Processor, memory and disk use of a role in the last hour"),
  "resource list": query<readonly ResourceView[]>("/resources", "All resources"),
  "resource show": query<ResourceView>("/resources/:resource", "One resource"),
  "resource why": query<ResourceExplanation>("/resources/:resource/why", "Explain the state of a resource"),
  "replica list": query<readonly ReplicaSetView[]>("/replicas", "All replicated roles, with their members"),
  "replica show": query<ReplicaSetView>("/groups/:group/replicas", "The members of one replicated role"),
  "postgresql show": query<PostgresqlView>("/groups/:group/postgresql", "The configuration of a PostgreSQL role"),
  "disk list": query<readonly DiskView[]>("/disks", "All cluster disks"),
  "disk show": query<DiskView>("/disks/:resource", "One cluster disk"),
  "disk snapshots": query<readonly DiskSnapshotView[]>(
    "/disks/:resource/snapshots",
    "The snapshots of a disk, oldest first",
  ),
  "pool list": query<readonly PoolView[]>("/pools", "All pools, with their space and redundancy"),
  "pool show": query<PoolView>("/pools/:pool", "One pool"),
  "backup status": query<BackupStatus>("/backup-status", "The targets and jobs of backups, and each role's last one"),
  "backup list": query<BackupList>("/backups", "The complete backups in all targets"),
  "standby show": query<StandbyView>("/standby", "Which site serves, and the age of each role's data at the standby"),
  "iscsi list": query<readonly IscsiTargetView[]>("/iscsi-targets", "All iSCSI targets, with their virtual disks"),
  "iscsi show": query<IscsiTargetView>("/iscsi-targets/:target", "One iSCSI target", "group"),
  "vm list": query<readonly VmView[]>("/machines", "All virtual machines"),
  "vm show": query<VmView>("/machines/:group", "One virtual machine, with its hardware"),
  "image list": query<readonly ImageView[]>("/images", "The ISOs and cloud images on the volumes that are active"),
  "volume list": query<readonly VolumeView[]>("/volumes", "All shared volumes, with their state on each node"),
  "volume show": query<VolumeView>("/volumes/:volume", "One shared volume"),
  "share list": query<readonly FileServerView[]>("/file-servers", "All file servers, with their shares and users"),
  "share show": query<ShareView>("/shares/:share", "One share of a file server", "role"),
  "operation list": query<readonly OperationView[]>("/operations", "Running and recent operations, oldest first"),
  "operation show": query<OperationView>("/operations/:operation", "One operation, with its progress"),
  "update status": query<UpdateStatus>("/updates", "The options and schedule of update runs, and the latest run"),
  "update list": query<readonly UpdateRunSummary[]>("/updates/runs", "Update runs and the last scan, oldest first"),
  "update report": query<UpdateRunView>("/updates/runs/:run", "One update run or scan, node by node"),
  "type list": query<readonly ResourceTypeView[]>("/resource-types", "Resource types and their properties"),
  "type show": query<ResourceTypeAnswer>(
    "/resource-types/:type",
    "One resource type, with call statistics; also of an OCF agent that no resource has used yet",
  ),
  "agent list": query<readonly string[]>("/agents", "All OCF agents installed on the responding node"),
  "order list": query<readonly GroupSetView[]>("/groupsets", "All start orders"),
  "order show": query<GroupSetView>("/groupsets/:set", "One order"),
  "rule list": query<readonly AffinityRuleView[]>("/affinity-rules", "All rules, and whether they are satisfied"),
  "rule show": query<AffinityRuleView>("/affinity-rules/:rule", "One rule"),
  "site list": query<readonly FaultDomainView[]>("/fault-domains", "All sites, racks and chassis"),
  "site show": query<FaultDomainView>("/fault-domains/:domain", "One site, rack or chassis"),
  "user list": query<readonly UserView[]>("/users", "Who may use the cluster, beside root on its nodes"),
  "user show": query<UserView>("/users/:user", "One user"),
  "realm list": query<readonly RealmView[]>("/realms", "The directories and providers whose users may log in"),
  "second-factor list": query<readonly SecondFactorView[]>("/second-factors", "The users who have a second factor"),
  "alert list": query<readonly AlertView[]>("/alerts", "Where events are sent"),
  "alert show": query<AlertView>("/alerts/:alert", "One alert"),
  "network list": query<readonly NetworkView[]>("/networks", "All networks: subnets that nodes share"),
  "network show": query<NetworkView>("/networks/:network", "One network"),
  "interface list": query<readonly NetworkInterfaceView[]>("/interfaces", "The adapters of all nodes"),
  "quorum show": query<QuorumView>("/quorum", "Which nodes vote, and what can be lost"),
  "quorum why": query<QuorumExplanation>("/quorum/explain", "Explain the current votes"),
  "lease show": query<LeaseView>("/lease", "The lease of the responding node"),
};

export type QueryName = keyof typeof queries;
export type AnswerOf<Name extends QueryName> = (typeof queries)[Name] extends Query<infer Answer> ? Answer : never;

/** A client that can query a cluster, in a program or a page. */
export interface Asker {
  ask<Name extends QueryName>(queryName: Name, about?: string): Promise<AnswerOf<Name>>;
}
