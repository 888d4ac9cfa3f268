import type { MemberPlan } from "../../core/index.ts";
import { changeMember, surveyMember } from "../../drivers/storage/pools/member.ts";
import type { MemberStep, MemberSurvey } from "../../model/pools/survey.ts";
import { watchForStall } from "../../platform/run.ts";

/** The longest of the keeper's limits. Only the watch stops then: LVM is never killed. */
const WATCHED_MS = 600_000;

/** The real LVM for a `PoolKeeper`. `onProgress` is called while it reads, computes or waits for a processor. */
export const LVM_TOOLS = {
  surveyMember: (member: MemberPlan["member"], last: readonly string[] = [], onProgress?: () => void) =>
    watched(onProgress, () => surveyMember(member, last)),
  changeMember: (pool: string, member: string, survey: MemberSurvey, step: MemberStep, onProgress?: () => void) =>
    watched(onProgress, () => changeMember(pool, member, survey, step)),
};

/** The counters of the devices would not do: roles keep using the others while one of them hangs. */
function watched<Result>(onProgress: (() => void) | undefined, work: () => Promise<Result>): Promise<Result> {
  if (onProgress === undefined) return work();
  const watch = watchForStall({ stallMs: WATCHED_MS, counts: "reads", onProgress });
  return watch.during(work).finally(watch.stop);
}
