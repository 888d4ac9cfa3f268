import { describeRole } from "../../core/index.ts";
import { optionArgs } from "../../model/activities.ts";
import type { DomainOutcome } from "../../model/domain.ts";
import type { DomainAnswer, domainProcedures } from "../../model/procedures/domain.ts";
import { changePassword } from "../../service/domain/cluster-account.ts";
import { joinCluster, joinRole, leaveCluster, leaveRole } from "../../service/domain/joining.ts";
import { runnerOf } from "../callers.ts";
import { clusterNameOf } from "../cluster-name.ts";
import type { Handlers } from "./handlers.ts";
import type { Work } from "./work.ts";

/** The steps are in service/domain, because the service also changes passwords and releases accounts by itself. */
export const domainHandlers: Handlers<keyof typeof domainProcedures> = {
  "cluster join-domain": async (work, input) => {
    const { domain, user, name, ou } = input;
    // The account is created before the cluster records it. Joining again claims and repairs that account.
    await work.recordOperation({
      name: "cluster join-domain",
      values: { domain },
      options: optionArgs({ user, name, ou }),
    });
    const result = await joinCluster(work.facade, input, work.dryRun);
    return answerOf(work, input.domain, result, `The cluster ${work.dryRun ? "would join" : "joined"} ${input.domain}`);
  },
  "cluster leave-domain": async (work, { force = false }) => {
    const result = await leaveCluster(work.facade, { isDryRun: work.dryRun, isForced: force });
    const answer = answerOf(work, "", result, `The cluster ${work.dryRun ? "would leave" : "left"} the domain`);
    return { ...answer, next: ["Its computer object stays until a domain administrator deletes it."] };
  },
  "cluster change-domain-password": async (work) => {
    const object = await changePassword(work.facade, work.dryRun);
    return answerOf(work, "", { object, warnings: [] }, `The password ${work.dryRun ? "would be" : "was"} changed`);
  },
  "role join-domain": async (work, { group, ou }) => {
    const { name: subject } = describeRole(work.state, group);
    await work.recordOperation({ name: "role join-domain", subject, options: optionArgs({ ou }) });
    const result = await joinRole(work.facade, group, { ou, isDryRun: work.dryRun, run: runnerOf(work.request) });
    return answerOf(work, group, result, `Role '${group}' ${work.dryRun ? "would join" : "joined"} the domain`);
  },
  "role leave-domain": async (work, { group, force = false }) => {
    const result = await leaveRole(work.facade, group, { isDryRun: work.dryRun, isForced: force });
    return answerOf(work, group, result, `Role '${group}' ${work.dryRun ? "would leave" : "left"} the domain`);
  },
};

/** @param name "" = it is about the cluster @param clause what was done */
function answerOf(work: Work, name: string, result: DomainOutcome, clause: string): DomainAnswer {
  const { object, restart } = result;
  const message = object === "" ? `${clause}.` : `${clause}: ${object}`;
  const pending =
    restart &&
    ({ settled: "online", noun: "resource", name: restart.resource, node: null, before: [], at: restart.at } as const);
  return { ...work.outcome(name || clusterNameOf(work.facade), { message, pending }), ...result };
}
