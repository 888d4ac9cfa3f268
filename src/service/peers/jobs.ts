import type { FenceStep, FenceStepResult } from "../../drivers/storage/fence-steps.ts";
import type { Grown, GrowOrder } from "../../drivers/storage/grow.ts";
import type { BackupOrders } from "../../model/backups/contents.ts";
import type { RehearsalOrder } from "../../model/backups/rehearsal-order.ts";
import type { ContainerOrders } from "../../model/containers/orders.ts";
import type { PoolOrders } from "../../model/pools/orders.ts";
import type { PostgresqlOrders } from "../../model/replicas/postgresql-orders.ts";
import type { ProgramOrder } from "../../model/roles/program-control.ts";
import type { RehearsedRole } from "../../model/standby/rehearsal.ts";
import type { PlainDrbdOrders } from "../../model/storage/plain-drbd.ts";
import type { ImageAnswer, ImageOrder } from "../../model/storage/rbd.ts";
import type { AddressOrders } from "../../model/take-over.ts";
import type { VmOrders } from "../../model/vms/requests.ts";
import type { Reply } from "./payloads.ts";

type Prefixed<Prefix extends string, Orders> = { [Name in keyof Orders & string as `${Prefix}.${Name}`]: Orders[Name] };

/**
 * The work that one node does for another, with its input and result. Both travel as JSON in the RPC `job`. The caller
 * sets no time limit, so each job limits itself.
 */
export interface NodeJobs
  extends
    Prefixed<"vm", VmOrders>,
    Prefixed<"pool", PoolOrders>,
    Prefixed<"backup", BackupOrders>,
    Prefixed<"container", ContainerOrders>,
    Prefixed<"address", AddressOrders>,
    Prefixed<"drbd", PlainDrbdOrders>,
    Prefixed<"postgresql", PostgresqlOrders> {
  "disk.grow"(order: GrowOrder): Grown;
  /** Creates, enlarges or inspects a Ceph image. */
  "disk.image"(order: ImageOrder): ImageAnswer;
  "disk.fenceStep"(step: FenceStep): FenceStepResult;
  /** Starts copies of another site's roles in an isolated network, checks them, and removes them. */
  "standby.rehearse"(order: RehearsalOrder): readonly RehearsedRole[];
  /** Tests the configuration of a running program, or reloads it. */
  "program.control"(order: ProgramOrder): { readonly problem: string | null };
  /** Returns when the node has checked and reported its readiness, or after that time. */
  "node.checkReadiness"(limitMs: number): true;
  /** Leaves the watchdog unfed. Returns at once, with the `atWallMs` that the result will have. */
  "node.testWatchdog"(nothing: null): number;
}

export type JobName = keyof NodeJobs;
export type JobInput<Name extends JobName> = Parameters<NodeJobs[Name]>[0];
export type JobResult<Name extends JobName> = ReturnType<NodeJobs[Name]>;
export type JobReply<Name extends JobName = JobName> = Reply<JobResult<Name>>;

export interface NamedJob<Name extends JobName = JobName> {
  readonly name: Name;
  readonly input: JobInput<Name>;
}

const LONG_JOBS: ReadonlySet<JobName> = new Set([
  "vm.create",
  "vm.remove",
  "vm.snapshot",
  "vm.resize",
  "vm.frozenSnapshot",
  "vm.storeImage",
  "pool.label",
  "pool.snapshot",
  "pool.cephRemove",
  "backup.open",
  "backup.replace",
  "backup.install",
  "backup.measure",
  "backup.extract",
  "container.fetch",
  "container.unpack",
  "container.prune",
  "postgresql.checkUpgrade",
  "postgresql.upgradeCopy",
  "postgresql.settleCopy",
  "postgresql.analyze",
  "postgresql.prepareDetach",
  "postgresql.detach",
  "postgresql.startDetached",
  "address.awaitRelease",
  "drbd.release",
  "disk.grow",
  "disk.fenceStep",
  "standby.rehearse",
] as const);

/**
 * Whether a job is a long step of a procedure. It then waits for a node that is briefly unreachable, receives a
 * cancellation, and may be half done if its node is lost.
 */
export function isLongJob(name: JobName): boolean {
  return LONG_JOBS.has(name);
}
