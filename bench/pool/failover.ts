import type { Lab } from "../../src/lab/lab.ts";
import type { Failover } from "../../src/model/failovers.ts";
import { PROFILES } from "../../src/model/heartbeat.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import { nowMs } from "../../test/lab/support/clock.ts";
import { Asker } from "../failover/asker.ts";
import { ADDRESS } from "../failover/role.ts";
import { goal, summarize } from "../report.ts";
import type { CaseResult, Goal } from "../report.ts";
import { THIS_BUILD } from "../support/builds.ts";
import { chosen, printNote } from "../support/options.ts";
import { withPacemaker } from "./pacemaker.ts";
import { DISK_MIB, PROGRAM, ROLE } from "./role.ts";
import type { Contender } from "./role.ts";
import { failoverOf, settle, stepsOf, untilWhole, withPool } from "./site.ts";

/** The outage of a role on a pool after a power-off, beside Pacemaker with DRBD. */

const SERVED_LIMIT_MS = 120_000;

export async function measureFailover(
  profile: Profile,
  trials: number,
  only: readonly string[],
): Promise<{ figures: CaseResult[]; goals: Goal[] }> {
  const products = chosen(["muster", "pacemaker"], only);
  const ours = products.includes("muster") ? await withMuster(profile, trials) : [];
  const theirs = products.includes("pacemaker")
    ? [await withPacemaker(PROFILES[profile], (lab, contender) => outages(lab, contender, trials))]
    : [];
  const ratio = products.length === 2 ? ours[0]!.median / theirs[0]!.median : null;
  return { figures: [...ours, ...theirs], goals: [goal("outage of a role, Muster / Pacemaker", ratio, "<= 0.5")] };
}

function withMuster(profile: Profile, trials: number): Promise<CaseResult[]> {
  return withPool(THIS_BUILD, profile, async (site) => {
    await site.muster(`role create ${ROLE} --size ${DISK_MIB}M --address ${ADDRESS} -- ${PROGRAM}`);
    await site.muster(`role set ${ROLE} FailoverThreshold=${trials + 1}`);
    const failovers: Failover[] = [];
    let offMs = 0;
    const contender: Contender = {
      name: "Muster",
      untilWhole: () => untilWhole(site),
      powerOff(node) {
        offMs = Date.now();
        return site.powerOff(node);
      },
      afterFailover: async () => failovers.push(await failoverOf(site, ROLE, offMs)),
      powerOn: (node) => site.boot(node),
    };
    return [await outages(site.lab, contender, trials), ...stepsOf(failovers)];
  });
}

/** The role stays where it has gone, so the nodes fail in turn. */
async function outages(lab: Lab, contender: Contender, trials: number): Promise<CaseResult> {
  const asker = new Asker(lab);
  const lengths: number[] = [];
  try {
    while (lengths.length < trials) {
      await contender.untilWhole();
      asker.start();
      await settle();
      const { node } = await asker.current();
      const offMs = nowMs();
      await contender.powerOff(node);
      const { receivedMs } = await asker.first(offMs, SERVED_LIMIT_MS, (reply) => reply.node !== node);
      await asker.stop();
      lengths.push(Math.round(receivedMs - offMs));
      printNote(`${contender.name}, trial ${lengths.length}: ${node} powered off, served after ${lengths.at(-1)} ms`);
      await contender.afterFailover?.();
      if (lengths.length < trials) await contender.powerOn(node);
    }
  } finally {
    await asker.stop();
  }
  return summarize(`outage of a role after a power-off, ${contender.name}`, "ms", lengths);
}
