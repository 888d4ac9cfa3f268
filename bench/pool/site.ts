import type { Failover } from "../../src/model/failovers.ts";
import { stepLengthMs, stepText } from "../../src/model/failovers.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import type { Site } from "../../test/matrix/site.ts";
import { createPool, GIB, isRedundant, untilPool, withPoolSite } from "../../test/matrix/stories/pool-site.ts";
import { ASK_MS, until } from "../../test/storage/rounds/commands.ts";
import { summarize } from "../report.ts";
import type { CaseResult } from "../report.ts";
import type { Build } from "../support/builds.ts";
import { printNote } from "../support/options.ts";

/** A node that has returned is busy for a while. Trials begin at no fixed place between two pings or checks. */
const SETTLE_MS = { min: 5_000, spread: 2_000 };

/** A node keeps the first GiB from its guests. */
const MEMORY_MB = 2_048;

export function settle(): Promise<void> {
  return sleepMs(SETTLE_MS.min + Math.random() * SETTLE_MS.spread);
}

/** Runs the body on two nodes and a witness, with an empty pool. */
export async function withPool<Result>(
  build: Build,
  profile: Profile,
  body: (site: Site) => Promise<Result>,
): Promise<Result> {
  let result: Result;
  const measure = async (site: Site): Promise<void> => {
    await createPool(site);
    result = await body(site);
  };
  await withPoolSite(["n1", "n2"], { disks: [4 * GIB], memoryMb: MEMORY_MB, progress: printNote }, measure, {
    build,
    profile,
  });
  return result!;
}

export async function untilWhole(site: Site): Promise<void> {
  const isUp = async (): Promise<boolean> => (await site.ask<{ nodesUp: number }>("/cluster"))?.nodesUp === 2;
  await until("both nodes are up", isUp, { everyMs: ASK_MS });
  await untilPool(site, "both copies are complete", isRedundant);
}

/** Waits until the role is online after a failover that was decided since then. */
export function failoverOf(site: Site, role: string, sinceMs: number): Promise<Failover> {
  const find = async (): Promise<Failover | undefined> =>
    (await site.ask<Failover[]>("/failovers"))?.find(
      (one) => one.role === role && one.decidedMs > sinceMs && one.onlineMs !== null,
    );
  return until(`${role} has failed over`, find, { everyMs: ASK_MS });
}

/** Where the time went, by the cluster's own history. */
export function stepsOf(failovers: readonly Failover[]): CaseResult[] {
  const steps = failovers.flatMap((one) => one.steps).filter((step) => stepLengthMs(step) !== null);
  return Array.from(Map.groupBy(steps, stepText), ([text, same]) =>
    summarize(
      `  ${text}`,
      "ms",
      same.map((step) => stepLengthMs(step)!),
    ),
  );
}
