import type { BackupOrderName } from "../../../model/backups/contents.ts";
import { MusterError } from "../../../model/errors.ts";
import type { FailureKind } from "../../../model/job-failure.ts";
import type { JobInput, JobResult } from "../../../service/peers/jobs.ts";
import type { Work } from "../work.ts";

/** How the procedures of backups call nodes. */

/** @param problem whole sentences */
export function failed(problem: string, next = "When that is fixed, repeat the command."): MusterError {
  return new MusterError("MUSTER_BACKUP_FAILED", { problem, next });
}

/** The result of `work.on`. @throws MusterError MUSTER_BACKUP_FAILED with the node's reason, or MUSTER_CANCELLED */
export async function orderOn<Name extends `backup.${BackupOrderName}`>(
  work: Work,
  node: string,
  name: Name,
  input: JobInput<Name>,
  isObsolete?: () => boolean,
): Promise<JobResult<Name>> {
  const reply = await work.on(node, name, input, isObsolete);
  if (reply.problem === undefined) return reply.result;
  work.throwIfCancelled();
  const { code, details } = failed(`On ${node}, ${reply.problem}.`);
  throw new MusterError(code, { ...details, ...(reply.kind && { kind: reply.kind }) });
}

/** Whether {@link orderOn} has thrown the error for this kind of failure. */
export function isFailure(error: unknown, kind: FailureKind): boolean {
  return error instanceof MusterError && error.details["kind"] === kind;
}
