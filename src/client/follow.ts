import type { ChangeFilter, ClusterChange } from "../model/changes.ts";
import { MusterError } from "../model/errors.ts";
import type { ApiClient } from "./api-client.ts";

/** While no node answers. */
const RETRY_FIRST_MS = 100;
const RETRY_LAST_MS = 5_000;

/**
 * Changes as they happen, from whichever node answers. If it stops or is lost, the stream resumes on the next node
 * without a gap.
 *
 * @param nodes one client for each node that may be asked; one is enough for the address of the cluster
 * @param after resume after the change with this id; absent = from now on
 * @throws MusterError a refusal, such as MUSTER_UNAUTHORIZED; not for a node that does not answer
 */
export async function* followChanges(
  nodes: readonly ApiClient[],
  { objects, what, name }: ChangeFilter,
  { after, signal }: { readonly after?: string; readonly signal?: AbortSignal } = {},
): AsyncGenerator<ClusterChange> {
  const isOver = (): boolean => signal?.aborted === true;
  let last = after;
  let waitMs = RETRY_FIRST_MS;
  for (let attempt = 0; !isOver(); attempt++) {
    const query = { objects: objects?.join(","), what: what?.join(","), name, after: last };
    try {
      for await (const change of nodes[attempt % nodes.length]!.stream<ClusterChange>("/v1/changes", query, signal)) {
        last = change.id;
        waitMs = RETRY_FIRST_MS;
        if (change.readAgain || change.changes.length > 0) yield change;
      }
    } catch (error) {
      if (isOver()) return;
      if (error instanceof MusterError && error.code !== "MUSTER_NOT_REACHABLE") throw error;
    }
    const { setTimeout: sleep } = await import("node:timers/promises");
    await sleep(waitMs, undefined, { signal }).catch(() => undefined);
    waitMs = Math.min(2 * waitMs, RETRY_LAST_MS);
  }
}
