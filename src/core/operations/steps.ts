import { MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { isDiskOperation } from "../../model/operations.ts";
import type { DiskOperation, DiskOperationKind, OperationOutcome, OperationRecord } from "../../model/operations.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { backupTasks } from "../state/backups.ts";
import { isNodeUp, replicatedDisk, replicatedDisks } from "../state/disk-copies.ts";
import { activeMigration, migrationOfOperation, migrationRecordOf } from "../state/migrations.ts";
import { replicaSetOf, replicaSets, reportOn } from "../state/replicas.ts";
import { requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { busyNodes, whyComparisonYields } from "./busy-nodes.ts";
import { procedureDuties } from "./procedures.ts";

/**
 * Each kind of operation is a function of its record and the state. It is asked again and again, so a new orderer
 * simply continues.
 */

export type OperationStep =
  /** The operation's node does the work, and reports the outcome unless the state shows it. */
  | { readonly kind: "work" }
  | { readonly kind: "wait"; readonly why: string }
  | { readonly kind: "finish"; readonly status: OperationOutcome; readonly result: string };

interface Kind {
  next(state: ClusterState, operation: DiskOperation, resource: ResourceRecord): OperationStep;
}

const WORK: OperationStep = { kind: "work" };
const finish = (status: OperationOutcome, result: string): OperationStep => ({ kind: "finish", status, result });

const kinds: Readonly<Record<DiskOperationKind, Kind>> = {
  "disk.sync": {
    next(state, { node }, resource) {
      const { copies = [], ledger } = replicatedDisk(state, resource) ?? {};
      if (copyOn(copies, node) === undefined) return finish("cancelled", "The copy was replaced.");
      if (copyOn(ledger!.complete, node) !== undefined) return finish("succeeded", "The copy is complete.");
      const down = copies.map(nodeOfCopy).find((one) => !isNodeUp(state, one));
      if (down !== undefined) return { kind: "wait", why: `${down} is down` };
      if (!ledger!.fresh.some(({ isUnconfirmed }) => isUnconfirmed)) return WORK;
      const other = copies.map(nodeOfCopy).find((one) => one !== node);
      const choose = muster`disk use-copy ${resource.name} --node ${other}`;
      return { kind: "wait", why: `DRBD has not shown that the copy on ${other} is the newest. If it is: ${choose}` };
    },
  },
  "disk.verify": {
    next(state, { node }, resource) {
      const disk = replicatedDisk(state, resource);
      if (disk === null || copyOn(disk.copies, node) === undefined) return finish("cancelled", "A copy was replaced.");
      const why = whyComparisonYields(disk, busyNodes(state));
      return why === null ? WORK : { kind: "wait", why };
    },
  },
  "disk.check": {
    next(state, { node }, resource) {
      const { groupRuntime, nodes, resourceRuntime } = state.tables;
      const owner = nodes.get(String(groupRuntime.get(resource.group)?.owner))?.name;
      const row = resourceRuntime.get(resource.id);
      if (owner !== node || row === undefined) return finish("failed", `The disk has left ${node}.`);
      if (row.state === "OnlinePending") return WORK;
      return row.state === "Online" ? finish("succeeded", "The disk is online.") : finish("failed", row.reason.text);
    },
  },
  "replica.copy": {
    next(state, { node }, resource) {
      const set = replicaSetOf(state, state.tables.groups.get(resource.group));
      const member = set?.members.find((one) => one.node === node);
      if (set === null || member === undefined) return finish("cancelled", "The replica was removed.");
      const activity = reportOn(state, set, member.id)?.activity;
      if (activity === "copying") return WORK;
      if (activity === "following" || activity === "primary") return finish("succeeded", "The replica has the data.");
      // A copy that has failed is repeated.
      return { kind: "wait", why: isNodeUp(state, node) ? "the replica does not follow yet" : `${node} is down` };
    },
  },
};

/** Oldest first. */
export function allOperations({ tables: { operations } }: ClusterState): OperationRecord[] {
  return operations
    .keys()
    .map((key) => operations.get(key)!)
    .sort((left, right) => left.id - right.id);
}

/** @throws MusterError MUSTER_OPERATION_NOT_FOUND */
export function findOperation(state: ClusterState, id: unknown): OperationRecord {
  const name = requireText(id, "operation");
  const operation = state.tables.operations.get(name);
  if (operation === undefined) throw new MusterError("MUSTER_OPERATION_NOT_FOUND", { name });
  return operation;
}

export function runningOperations(state: ClusterState): OperationRecord[] {
  return allOperations(state).filter(({ status }) => status === "running");
}

export function runningDiskOperations(state: ClusterState): DiskOperation[] {
  return runningOperations(state).filter(isDiskOperation);
}

/** @param operation one that is running. The steps of update runs are in core/updating. */
export function nextOperationStep(state: ClusterState, operation: DiskOperation): OperationStep {
  const resource = state.tables.resources.get(operation.resource);
  if (resource === undefined) return finish("cancelled", "Its resource was deleted.");
  return kinds[operation.kind].next(state, operation, resource);
}

/** The commands that the orderer is to send now. Each may be sent twice. */
export function operationDuties(state: ClusterState): Command[] {
  const running = runningDiskOperations(state);
  const finished = running.flatMap((operation): Command[] => {
    const step = nextOperationStep(state, operation);
    if (step.kind !== "finish") return [];
    return [{ verb: "operation.finish", id: operation.id, status: step.status, result: step.result }];
  });
  const begun = replicatedDisks(state).flatMap(({ resource: { id }, copies, ledger: { complete }, outside }) =>
    copies
      .filter((copy) => complete.length > 0 && !complete.includes(copy) && outside === undefined)
      .map(nodeOfCopy)
      .filter((node) => !running.some((one) => one.kind === "disk.sync" && one.resource === id && one.node === node))
      .map((node): Command => ({ verb: "operation.begin", kind: "disk.sync", resource: id, node })),
  );
  const copied = replicaSets(state).flatMap((set) =>
    set.members
      .filter(({ id }) => reportOn(state, set, id)?.activity === "copying")
      .filter(({ node }) => !running.some((one) => one.resource === set.resource.id && one.node === node))
      .map(({ node }): Command => ({ verb: "operation.begin", kind: "replica.copy", resource: set.resource.id, node })),
  );
  return [
    ...finished,
    ...begun,
    ...copied,
    ...migrationDuties(state),
    ...backupDuties(state),
    ...procedureDuties(state, allOperations(state)),
  ];
}

/** Whether it records the attempt of a backup that has this id. */
export function isAttempt({ kind, activity }: OperationRecord, id: string): boolean {
  return kind === "backup.run" && activity!.values!["id"] === id;
}

/** An attempt loses its claim without a report if it is cancelled, or if its job or role is deleted. */
function backupDuties(state: ClusterState): Command[] {
  const running = runningOperations(state).filter(({ kind }) => kind === "backup.run");
  const claims = running.length === 0 ? [] : backupTasks(state).flatMap(({ claim }) => claim?.id ?? []);
  const result = "It was cancelled, or no job covers its role any longer.";
  return running
    .filter((operation) => !claims.some((id) => isAttempt(operation, id)))
    .map(({ id }) => ({ verb: "operation.finish", id, status: "cancelled", result }));
}

/** The core asks for these records itself, but a request can be lost with the orderer. */
function migrationDuties(state: ClusterState): Command[] {
  const running = runningOperations(state).filter(({ kind }) => kind === "vm.migrate");
  const finished = running.flatMap((operation): Command[] => {
    const row = migrationOfOperation(state, operation);
    if (row !== undefined) return row.phase === "done" ? [migrationRecordOf(state, row)] : [];
    const result =
      "Its outcome is not known: the cluster was restarted, or the machine has been moved or deleted since.";
    return [{ verb: "operation.finish", id: operation.id, status: "failed", result }];
  });
  const active = state.tables.migrations.keys().flatMap((group) => activeMigration(state, group) ?? []);
  const unrecorded = active.filter((row) => !running.some((one) => migrationOfOperation(state, one) === row));
  return [...finished, ...unrecorded.map((row) => migrationRecordOf(state, row))];
}
