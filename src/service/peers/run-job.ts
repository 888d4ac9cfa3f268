import { randomBytes } from "node:crypto";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { isLongJob } from "./jobs.ts";
import type { JobInput, JobName, JobReply } from "./jobs.ts";
import { SILENCE } from "./payloads.ts";
import type { Rpc } from "./rpc.ts";

/** A node with a job may be unreachable for this long. */
const SILENCE_MS = 30_000;
const RETRY_MS = 500;

/** The operation that a job belongs to. */
export interface JobOwner {
  isCancelled(): boolean;
  /** @param fraction from 0 to 1 */
  progress(fraction: number): void;
  waitsFor?(reason: string): void;
}

/** Has a node do a job of any length, and follows it. Procedures use `work.on`. Never throws. */
export async function runJob<Name extends JobName>(
  rpc: Pick<Rpc, "call">,
  node: string,
  name: Name,
  input: JobInput<Name>,
  owner?: JobOwner,
): Promise<JobReply<Name>> {
  const id = randomBytes(9).toString("base64url");
  const job = { name, input };
  let hasStarted = false;
  let repeatedAfterMs: number | undefined;
  for (let heardMs = monotonicMs(); ;) {
    const request = { id, start: hasStarted ? undefined : job, repeatedAfterMs, cancel: owner?.isCancelled() === true };
    const reply = await rpc.call(node, "job", request);
    if (reply.problem !== undefined) {
      if (!hasStarted && !isLongJob(name)) return reply;
      if (monotonicMs() - heardMs >= SILENCE_MS) return hasStarted ? SILENCE : reply;
      await sleepMs(RETRY_MS);
      repeatedAfterMs = monotonicMs() - heardMs;
      continue;
    }
    const answer = reply.result;
    if (answer.kind === "done") return answer.result as JobReply<Name>;
    if (answer.kind === "unknown") return SILENCE;
    hasStarted = true;
    heardMs = monotonicMs();
    if (answer.fraction !== null) owner?.progress(answer.fraction);
    if (answer.waitsFor !== undefined) owner?.waitsFor?.(answer.waitsFor);
  }
}
