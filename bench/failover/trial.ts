import type { Lab } from "../../src/lab/lab.ts";
import { nowMs } from "../../test/lab/support/clock.ts";
import { until } from "../../test/support/until.ts";
import { pause } from "../support/wait.ts";
import type { Asker } from "./asker.ts";
import { inject, SILENT_FAULTS } from "./contender.ts";
import type { Contender, FaultName } from "./contender.ts";
import { outageMs } from "./outage.ts";
import { serves } from "./serves.ts";
import { Waiter } from "./waiter.ts";

export interface TrialResult {
  readonly outageMs: number;
  /** Hosts that serve the address, for themselves and those near them, a second after the client was served again. */
  readonly holders: number;
  /** False when the service was lost and the role stayed where it was. */
  readonly hasMoved: boolean;
  /** Whether the node that failed was the one that decides; absent = the product has none. */
  readonly wasLeader?: boolean;
  /** When a client that had sent its request learnt that it is lost; null = it still waited; absent = not measured. */
  readonly freedMs?: number | null;
  /** The lengths of the steps of the outage; null = not known. */
  readonly stepsMs: readonly number[] | null;
  /** The own start of the program that answered afterwards; 0 = none was started in the outage. */
  readonly startMs: number;
}

const WHOLE_LIMIT_MS = 120_000;
const SERVED_LIMIT_MS = 60_000;
/** A crash that is not detected within this time counts as undetected. */
const CRASH_WATCH_MS = 12_000;
const AFTERWARDS_MS = 1_000;
/** Trials begin at no fixed place between two heartbeats, advertisements or monitors. */
const SETTLE_MS_MIN = 2_000;
const SETTLE_MS_MAX = 3_500;
const POLL_MS = 200;

/** One fault from a whole cluster to what the client sees of it. @throws Error when the role is not served again */
export async function trial(
  lab: Lab,
  contender: Contender,
  asker: Asker,
  fault: FaultName,
  victim: string,
): Promise<TrialResult> {
  await placeRole(contender, asker, victim);
  const leader = await contender.leader?.();
  const waiter = SILENT_FAULTS.includes(fault) ? await Waiter.begin(lab) : null;
  await pause(SETTLE_MS_MIN + Math.random() * (SETTLE_MS_MAX - SETTLE_MS_MIN));
  asker.forget();
  const before = await asker.current();
  const target = lab.hosts.map(({ name }) => name).find((name) => name !== before.node)!;
  const fromMs = nowMs();
  await inject(lab, contender, fault, before.node, target);
  const elsewhere = asker.first(fromMs, fault === "service crashed" ? CRASH_WATCH_MS : SERVED_LIMIT_MS, (reply) =>
    fault === "program crashed"
      ? reply.node !== before.node || reply.processId !== before.processId
      : reply.node !== before.node,
  );
  const after = await elsewhere.catch((error: unknown) => {
    if (fault !== "service crashed") throw error;
    return null;
  });
  await pause(AFTERWARDS_MS);
  const holders = (await Promise.all(lab.hosts.map((host) => serves(host)))).filter(Boolean).length;
  const outage = outageMs(asker.replies, fromMs, nowMs());
  const untilMs = (after?.receivedMs ?? 0) + Date.now() - nowMs();
  const steps = after === null ? null : await contender.steps?.(after.node, { fromMs: untilMs - outage, untilMs });
  const startMs = after === null || contender.isStartedAhead === true ? 0 : asker.replies.at(-1)!.startMs;
  const served = {
    outageMs: outage,
    holders,
    hasMoved: after !== null,
    stepsMs: steps ?? null,
    startMs,
    ...(leader !== undefined && { wasLeader: leader === before.node }),
  };
  const endedMs = (await waiter?.end()) ?? null;
  const result = waiter === null ? served : { ...served, freedMs: endedMs === null ? null : endedMs - fromMs };
  await contender.repair(fault, before.node);
  return result;
}

/** So that each node fails equally often. A role that is left alone goes back and forth between two of them. */
async function placeRole(contender: Contender, asker: Asker, node: string): Promise<void> {
  const untilWhole = (): Promise<unknown> =>
    until("the cluster is whole", () => contender.isWhole(), { limitMs: WHOLE_LIMIT_MS, everyMs: POLL_MS });
  await untilWhole();
  const { node: owner } = await asker.current();
  if (owner === node) return;
  const fromMs = nowMs();
  await contender.inject("planned move", owner, node);
  await asker.first(fromMs, SERVED_LIMIT_MS, (reply) => reply.node === node);
  await contender.repair("planned move", owner);
  await untilWhole();
}
