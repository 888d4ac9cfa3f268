import { findPool } from "../../../core/index.ts";
import { invalid, MusterError, notNow } from "../../../model/errors.ts";
import type { FindingCode } from "../../../model/findings.ts";
import type { PoolAnswer, PoolOrder, PoolOrderName, PoolResult } from "../../../model/pool-orders.ts";
import type { PoolRecord } from "../../../model/pools.ts";
import { pollUntil } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";

/** How the procedures of pools call nodes, and wait for them. All of these throw MusterError. */

const CHANGES: readonly PoolOrderName[] = ["label", "snapshot", "cephRemove"];
const POLL_MS = 100;
/** A node repeats a failed step twice in this time. */
const PROBLEM_LASTS_MS = 15_000;

/** @param field that an error names */
export async function askNode<Name extends PoolOrderName>(
  { facade }: Work,
  field: string,
  node: string,
  name: Name,
  order: PoolOrder<Name>,
): Promise<PoolResult<Name>> {
  const method = CHANGES.includes(name) ? "poolChange" : "poolQuery";
  const answer = (await facade.rpc.ask(node, method, { name, order })) as PoolAnswer<Name> | null;
  if (answer === null) throw notNow(`${node} does not answer.`, `See why: muster why ${node}`);
  if ("problem" in answer) throw invalid(field, `on ${node}, ${answer.problem}`);
  return answer.result;
}

/** undefined = it is gone. */
export function poolNow(work: Work, { name }: PoolRecord): PoolRecord | undefined {
  return work.state.tables.pools.get(name);
}

/**
 * Waits until the nodes have carried out a change. They continue with it if this gives up.
 *
 * @param what is waited for, as a clause: "disk 'data' is not ready"
 * @param nodes it gives up early if one of these keeps reporting a problem
 * @param findingCode or if a node keeps reporting such a finding
 */
export async function untilDone(
  work: Work,
  pool: string,
  nodes: readonly string[],
  what: string,
  isDone: () => boolean,
  findingCode?: FindingCode,
): Promise<void> {
  if (work.dryRun) return;
  const problem = (): string | undefined => {
    const member = findPool(work.state, pool).members.find(
      ({ node, report }) => nodes.includes(node) && report?.problem,
    );
    if (member !== undefined) return `On ${member.node}, ${member.report!.problem}.`;
    const { findings } = work.state.tables;
    return findings
      .keys()
      .flatMap((key) => findings.get(key)!.findings)
      .find(({ code }) => code === findingCode)?.text;
  };
  let polls = 0;
  const isOver = (): boolean =>
    isDone() || (polls = problem() === undefined ? 0 : polls + 1) * POLL_MS > PROBLEM_LASTS_MS;
  await pollUntil(isOver, { everyMs: POLL_MS, limitMs: work.limitMs });
  if (isDone()) return;
  const why = problem() ?? "Its nodes have not done that in time.";
  throw new MusterError("MUSTER_NOT_AS_ASKED", { what: `${what}. ${why}`, command: `muster pool show ${pool}` });
}
