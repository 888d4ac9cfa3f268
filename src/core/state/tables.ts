import type { AlertRecord } from "../../model/alerts/records.ts";
import type { FormerData } from "../../model/backups/former-data.ts";
import type { BackupRecord, TargetInventory } from "../../model/backups/inventory.ts";
import type { BackupJobRecord, BackupTargetRecord, BackupTask } from "../../model/backups/records.ts";
import type { CheckpointRecord } from "../../model/checkpoints.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { LockRecord } from "../../model/locks.ts";
import type { RealmRecord } from "../../model/logins/realms.ts";
import type { SecondFactorRecord } from "../../model/logins/second-factors.ts";
import type { RevokedLogins } from "../../model/logins/session.ts";
import type { RoutesReport } from "../../model/networks/routes.ts";
import type {
  AffinityRuleRecord,
  ClusterRecord,
  DatabaseValue,
  FaultDomainRecord,
  GroupRecord,
  GroupSetRecord,
  NetworkInterfaceRecord,
  NetworkRecord,
  NodeRecord,
  ResourceRecord,
  ResourceTypeRecord,
  UserRecord,
} from "../../model/objects.ts";
import type { OperationRecord } from "../../model/operations.ts";
import type { PoolRecord } from "../../model/pools/records.ts";
import type { StandbyReport } from "../../model/standby/pairing.ts";
import type { Downtime } from "../../model/status/availability.ts";
import type { DiskRecord } from "../../model/storage/disks.ts";
import type { VolumesReport } from "../../model/storage/volumes.ts";
import type { NodeUpdate, UpdateRun, UpdateSettings } from "../../model/updates/records.ts";
import type { LoadReport } from "../../model/vms/load.ts";
import type { Weights } from "../../model/votes.ts";
import type { ClientChecksRow, UnreachableRow } from "./client-checks.ts";
import type {
  AffinityIgnoredRow,
  AuditCountedRow,
  AuditRangeRow,
  AuditRow,
  AwaitedNodesRow,
  AwayRow,
  ConnectivityRow,
  CopyCheckRow,
  DeparturesRow,
  EndedClaimRow,
  EventRingRow,
  FailbackRow,
  FindingsRow,
  GroupRow,
  HoldEndRow,
  InterfaceRow,
  IsolationRow,
  LeftoverRow,
  LocalTimeRow,
  MarkRow,
  MigrationRow,
  NetworkRow,
  NodeRow,
  OwnerWaitRow,
  PositionRow,
  PreemptedRow,
  QuarantineRow,
  QuorumRow,
  ReadinessRow,
  RebalancingRow,
  RecordingRow,
  RefusalRow,
  ReplicaSetRow,
  RequestRow,
  ResiliencyRow,
  ResourceRow,
  TakeoverWaitRow,
  UnmanagedCopiesRow,
  UnrecordedRow,
  WatchdogPromiseRow,
} from "./records.ts";
import type { Table, TableKind } from "./table.ts";
import type { ViewRow } from "./view-row.ts";

/** The tables of a state: what is in each, and which of them are durable. */

export interface Rows {
  readonly cluster: ClusterRecord;
  readonly nodes: NodeRecord;
  readonly groups: GroupRecord;
  readonly resources: ResourceRecord;
  readonly resourceTypes: ResourceTypeRecord;
  readonly groupSets: GroupSetRecord;
  readonly faultDomains: FaultDomainRecord;
  readonly affinityRules: AffinityRuleRecord;
  readonly networks: NetworkRecord;
  readonly networkInterfaces: NetworkInterfaceRecord;
  readonly users: UserRecord;
  readonly alerts: AlertRecord;
  readonly keys: DatabaseValue;
  /** By the id of the resource. */
  readonly checkpoints: CheckpointRecord;
  /** Data for a resource's next start, by resource id. */
  readonly memos: { readonly text: string };
  /** By the id of the disk, so that a claim outlasts its resource. */
  readonly disks: DiskRecord;
  /** By name. */
  readonly pools: PoolRecord;
  /** By the id of the role. */
  readonly replicaSets: ReplicaSetRow;
  readonly operations: OperationRecord;
  /** By what they cover (locks.ts). */
  readonly locks: LockRecord;
  readonly updateSettings: UpdateSettings;
  /** By the id of its operation. */
  readonly updateRuns: UpdateRun;
  /** By run and node. */
  readonly nodeUpdates: NodeUpdate;
  readonly requests: RequestRow;
  readonly votes: Weights;
  readonly view: ViewRow;
  readonly quorum: QuorumRow;
  readonly holds: TakeoverWaitRow;
  /** Groups that wait for a hold, and groups that a member of the view was seen to run. */
  readonly held: MarkRow;
  readonly holdFree: MarkRow;
  readonly position: PositionRow;
  readonly nodeRuntime: NodeRow;
  readonly groupRuntime: GroupRow;
  readonly resourceRuntime: ResourceRow;
  readonly leftovers: LeftoverRow;
  /** By group. */
  readonly migrations: MigrationRow;
  readonly refusals: RefusalRow;
  readonly eventRing: EventRingRow;
  readonly events: ClusterEvent;
  readonly unrecorded: UnrecordedRow;
  readonly recording: RecordingRow;
  readonly affinityIgnored: AffinityIgnoredRow;
  /** The newest one of each role. */
  readonly downtimes: Downtime;
  readonly ownerWaits: OwnerWaitRow;
  readonly failbacks: FailbackRow;
  readonly balancing: RebalancingRow;
  readonly localTime: LocalTimeRow;
  readonly departures: DeparturesRow;
  readonly quarantines: QuarantineRow;
  readonly preempted: PreemptedRow;
  readonly connectivity: ConnectivityRow;
  readonly interfaceRuntime: InterfaceRow;
  readonly networkRuntime: NetworkRow;
  /** While the cluster is on hold: groups that were under way when it began. */
  readonly settling: MarkRow;
  /** Nodes that run nothing that a hold left to them. */
  readonly accounted: MarkRow;
  readonly away: AwayRow;
  readonly holdEnd: HoldEndRow;
  /** Both by node. */
  readonly resiliency: ResiliencyRow;
  readonly isolations: IsolationRow;
  /** Has a row from `muster cluster stop` until `start`. */
  readonly clusterStop: MarkRow;
  readonly findings: FindingsRow;
  /** By node. */
  readonly readiness: ReadinessRow;
  /** By node. */
  readonly unmanagedCopies: UnmanagedCopiesRow;
  /** By the id of the disk: its claim is over, although the durable table may not show that yet. */
  readonly endedClaims: EndedClaimRow;
  /** By the id of the disk. */
  readonly watchdogPromises: WatchdogPromiseRow;
  readonly awaitedNodes: AwaitedNodesRow;
  /** By node. */
  readonly volumes: VolumesReport & { readonly incarnation: number };
  /** By node. */
  readonly loads: LoadReport;
  /** By node. */
  readonly routes: RoutesReport;
  /** Both by group. */
  readonly clientChecks: ClientChecksRow;
  readonly unreachable: UnreachableRow;
  /** By group. */
  readonly copyChecks: CopyCheckRow;
  /** Changes by user and number, see core/commands/audit.ts. */
  readonly audit: AuditRow;
  readonly auditRange: AuditRangeRow;
  /** Refusals and batches, by user. */
  readonly auditCounted: AuditCountedRow;
  /** By user. */
  readonly revokedLogins: RevokedLogins;
  /** Both by name. */
  readonly backupTargets: BackupTargetRecord;
  readonly backupJobs: BackupJobRecord;
  /** By `recordKey`. */
  readonly backupRecords: BackupRecord;
  /** By the name of the target. */
  readonly backupInventories: TargetInventory;
  /** By `taskKey`. */
  readonly backupTasks: BackupTask;
  /** By folded name. */
  readonly realms: RealmRecord;
  /** By folded owner. */
  readonly secondFactors: SecondFactorRecord;
  /** See core/state/revocations.ts. */
  readonly changedRights: { readonly atWallMs: number };
  /** By id. */
  readonly formerData: FormerData;
  readonly standbyReport: StandbyReport;
  /** Has a row from a start of all nodes until it is known that the standby was not promoted meanwhile. */
  readonly standbyWait: MarkRow;
}

export type TableName = keyof Rows;

export const tableKinds: Readonly<Record<TableName, TableKind>> = {
  cluster: "durable",
  nodes: "durable",
  groups: "durable",
  resources: "durable",
  resourceTypes: "durable",
  groupSets: "durable",
  faultDomains: "durable",
  affinityRules: "durable",
  networks: "durable",
  networkInterfaces: "durable",
  users: "durable",
  alerts: "durable",
  keys: "durable",
  checkpoints: "durable",
  memos: "durable",
  disks: "durable",
  operations: "durable",
  locks: "durable",
  updateSettings: "durable",
  updateRuns: "durable",
  nodeUpdates: "durable",
  requests: "durable",
  votes: "durable",
  view: "volatile",
  quorum: "volatile",
  holds: "volatile",
  held: "volatile",
  holdFree: "volatile",
  position: "volatile",
  nodeRuntime: "volatile",
  groupRuntime: "volatile",
  resourceRuntime: "volatile",
  leftovers: "volatile",
  migrations: "volatile",
  refusals: "volatile",
  eventRing: "volatile",
  events: "volatile",
  unrecorded: "volatile",
  recording: "volatile",
  affinityIgnored: "volatile",
  downtimes: "volatile",
  ownerWaits: "volatile",
  failbacks: "volatile",
  balancing: "volatile",
  localTime: "volatile",
  departures: "volatile",
  quarantines: "volatile",
  preempted: "volatile",
  connectivity: "volatile",
  interfaceRuntime: "volatile",
  networkRuntime: "volatile",
  settling: "volatile",
  accounted: "volatile",
  away: "volatile",
  holdEnd: "volatile",
  resiliency: "durable",
  isolations: "volatile",
  clusterStop: "volatile",
  findings: "volatile",
  readiness: "volatile",
  unmanagedCopies: "volatile",
  endedClaims: "volatile",
  watchdogPromises: "volatile",
  awaitedNodes: "durable",
  volumes: "volatile",
  loads: "volatile",
  copyChecks: "volatile",
  audit: "durable",
  auditRange: "durable",
  auditCounted: "durable",
  revokedLogins: "durable",
  routes: "volatile",
  replicaSets: "durable",
  pools: "durable",
  backupTargets: "durable",
  backupJobs: "durable",
  backupTasks: "durable",
  realms: "durable",
  backupRecords: "durable",
  backupInventories: "durable",
  formerData: "durable",
  clientChecks: "volatile",
  unreachable: "volatile",
  secondFactors: "durable",
  changedRights: "durable",
  standbyReport: "durable",
  standbyWait: "volatile",
};

export const tableNames = Object.keys(tableKinds) as TableName[];

/** The index of each in {@link tableNames}. */
export const tablePlaces: ReadonlyMap<string, number> = new Map(tableNames.map((name, place) => [name, place]));

/** Tables that no decision reads: users, user data, notifications, handled requests and the log position. */
export const UNDECIDING: ReadonlySet<TableName> = new Set([
  "users",
  "alerts",
  "keys",
  "checkpoints",
  "memos",
  "operations",
  "locks",
  "updateSettings",
  "updateRuns",
  "nodeUpdates",
  "requests",
  "position",
  "refusals",
  "events",
  "eventRing",
  "audit",
  "auditRange",
  "auditCounted",
  "revokedLogins",
  "backupTargets",
  "backupJobs",
  "backupRecords",
  "backupInventories",
  "backupTasks",
  "realms",
  "secondFactors",
  "changedRights",
  "formerData",
  "standbyReport",
]);

export type Tables = { readonly [Name in TableName]: Table<Rows[Name]> };
