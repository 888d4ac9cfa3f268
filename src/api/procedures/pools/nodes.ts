import { findPool } from "../../../core/index.ts";
import { invalid, MusterError, notNow } from "../../../model/errors.ts";
import type { FindingCode } from "../../../model/findings.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../../model/operations.ts";
import type { MemberActivity, PoolOrderName } from "../../../model/pools/orders.ts";
import type { PoolMember, PoolRecord } from "../../../model/pools/records.ts";
import { muster } from "../../../model/text/quote.ts";
import { monotonicMs, PollLimit, sleepMs } from "../../../platform/clock.ts";
import type { JobInput, JobResult } from "../../../service/peers/jobs.ts";
import { problemOn } from "../../../service/peers/payloads.ts";
import type { Work } from "../work.ts";

/** How the procedures of pools call nodes, and wait for them. All of these throw MusterError. */

const POLL_MS = 100;
const ACTIVITY_MS = 1_000;
/** Steps for other changes count too, so they extend a wait only this often. */
const EXTENSIONS_MAX = 100;
/** A node repeats a failed step twice in this time. */
const PROBLEM_LASTS_MS = 15_000;

/** The result of `work.on`. @param field that an error names */
export async function askNode<Name extends `pool.${PoolOrderName}`>(
  work: Work,
  field: string,
  node: string,
  name: Name,
  input: JobInput<Name>,
): Promise<JobResult<Name>> {
  const reply = await work.on(node, name, input);
  if (reply.problem === undefined) return reply.result;
  if (reply.isSilent) throw notNow(`${problemOn(node, reply)}.`, `See why: ${muster`why ${node}`}`);
  throw invalid(field, `on ${node}, ${reply.problem}`);
}

/** undefined = it is gone. */
export function poolNow(work: Work, { name }: PoolRecord): PoolRecord | undefined {
  return work.state.tables.pools.get(name);
}

/** Further signs of progress or failure that {@link untilDone} watches. */
interface Signs {
  /** The wait also gives up early if a node keeps reporting such a finding. */
  readonly findingCode?: FindingCode;
  /** Describes the steps that remain once LVM has done its part, as sentences. A new text counts as progress. */
  readonly stage?: () => string;
}

/**
 * Waits until the nodes have carried out a change. The timeout counts from their last step that has succeeded. They
 * continue with the change if this gives up.
 *
 * @param what is waited for, as a clause: "disk 'data' is not ready"
 * @param nodes it gives up early if one of these keeps reporting a problem
 */
export async function untilDone(
  work: Work,
  pool: string,
  nodes: readonly string[],
  what: string,
  isDone: () => boolean,
  { findingCode, stage = () => "The nodes of the pool have not finished the change in time." }: Signs = {},
): Promise<void> {
  if (work.dryRun) return;
  const members = () => findPool(work.state, pool).members.filter(({ node }) => nodes.includes(node));
  const problem = (): string | undefined => {
    const member = members().find(({ report }) => report?.problem);
    if (member !== undefined) return `On ${member.node}, ${member.report!.problem}.`;
    const { findings } = work.state.tables;
    return findings
      .keys()
      .flatMap((key) => findings.get(key)!.findings)
      .find(({ code }) => code === findingCode)?.text;
  };
  const activities = new Activities(work);
  const untilMs = monotonicMs() + OPERATION_STEP_LIMIT_MS;
  const seen = new Set<string>();
  for (let limit = new PollLimit(work.limitMs), polls = 0; !isDone(); await sleepMs(POLL_MS)) {
    work.throwIfCancelled();
    activities.refresh(members());
    const progress = `${activities.steps} ${stage()}`;
    if (!seen.has(progress) && seen.size < EXTENSIONS_MAX) {
      seen.add(progress);
      limit = new PollLimit(work.limitMs);
    }
    // A node reports an LVM that has stalled as a problem.
    if (work.timeoutMs === undefined && activities.working.length > 0 && monotonicMs() < untilMs)
      limit = new PollLimit(work.limitMs);
    polls = problem() === undefined ? 0 : polls + 1;
    if (!limit.isOver && polls * POLL_MS <= PROBLEM_LASTS_MS) continue;
    const cause =
      activities.working.length === 0 ? stage() : `LVM is still working on ${activities.working.join(" and ")}.`;
    const why =
      problem() ?? `${cause} No step has finished for ${work.limitMs / 1_000} s. To wait longer, raise --timeout.`;
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what: `${what}. ${why}`, command: muster`pool show ${pool}` });
  }
}

/** The newest answers of nodes about their work for a pool. */
class Activities {
  readonly #work: Work;
  readonly #byNode = new Map<string, MemberActivity>();
  readonly #askAtMs = new Map<string, number>();

  constructor(work: Work) {
    this.#work = work;
  }

  get steps(): number {
    return [...this.#byNode.values()].reduce((sum, { steps }) => sum + steps, 0);
  }

  /** The names of nodes. */
  get working(): string[] {
    return [...this.#byNode].flatMap(([node, { isWorking }]) => (isWorking ? node : [])).sort();
  }

  /** Does not wait for the answers. A node that gives none shows no progress. */
  refresh(members: readonly PoolMember[]): void {
    for (const { id, node } of members.filter((one) => monotonicMs() >= (this.#askAtMs.get(one.node) ?? 0))) {
      this.#askAtMs.set(node, Number.POSITIVE_INFINITY);
      void askNode(this.#work, "pool", node, "pool.activity", { member: id })
        .catch(() => null)
        .then((activity) => {
          this.#byNode.set(node, activity ?? { steps: this.#byNode.get(node)?.steps ?? 0, isWorking: false });
          this.#askAtMs.set(node, monotonicMs() + ACTIVITY_MS);
        });
    }
  }
}
