import { notNow } from "../../../model/errors.ts";
import type { PlainDrbdOrders } from "../../../model/storage/plain-drbd.ts";
import type { JobInput, JobResult } from "../../../service/peers/jobs.ts";
import type { Work } from "../work.ts";

/** @throws MusterError with the node's problem */
export async function drbdOn<Name extends `drbd.${keyof PlainDrbdOrders}`>(
  work: Work,
  node: string,
  name: Name,
  input: JobInput<Name>,
): Promise<JobResult<Name>> {
  const { result, problem } = await work.on(node, name, input);
  if (problem !== undefined) throw notNow(`On ${node}, ${problem}.`, "Fix that, and repeat the command.");
  return result as JobResult<Name>;
}
