import { describeGroup, describeNode, describeRole, findMember, findReplicaSet } from "../../../core/index.ts";
import { idOfInstance, instanceOn, isComplete, isFollowing, isMemberUp, reportOn } from "../../../core/index.ts";
import type { ClusterState, ReplicaSet } from "../../../core/index.ts";
import { invalid, MusterError, notNow } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { MemberView, ReplicaSetView } from "../../../model/replicas/views.ts";
import { muster } from "../../../model/text/quote.ts";
import { replicaSetWithFigures } from "../../../service/replicas/figures.ts";
import type { Work } from "../work.ts";
import { membersCommand, setMembers, withPart } from "./membership.ts";

/** `replica promote`: the only command that gives up acknowledged commits. */
export async function promoteReplica(work: Work, input: InputOf<"replica promote">): Promise<ProcedureOutcome> {
  const { force = false, empty = false } = input;
  await work.refresh();
  const view = await replicaSetWithFigures(work.state, work.facade.rpc, input.group);
  const { name } = view;
  const set = findReplicaSet(work.state, name);
  const { node, isSynchronous } = findMember(work.state, set, input.node);
  if (isFollowing(set))
    throw notNow(`Role '${name}' follows a source, which may still accept writes.`, muster`role take-over ${name}`);
  refuseNeedlessLoss(work.state, name, node);
  refuseUnfit(work.state, set, view, node, empty);
  const loss = empty ? [`Role '${name}' would begin with an empty database.`] : lossOf(work, view, node);
  if (!force && !work.dryRun) {
    const command = `${muster`replica promote ${name} ${node}`}${empty ? " --empty" : ""} --force`;
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what: loss.join(" "), next: `To accept that: ${command}` });
  }
  for (const sentence of loss) work.warn(sentence);
  if (set.minimumCopies > 1) work.warn(`Commits wait until ${set.minimumCopies} copies are complete (MinimumCopies).`);
  if (!isSynchronous) work.step(`Make the replica on ${node} synchronous`);
  work.step(`Promote the copy on ${node}`);
  const next = [
    `Members with other commits keep their data in ${set.resource.privateProperties["Directory"]}/data.abandoned-TIME.`,
  ];
  const choose = { verb: "replica.choose", group: name, node, ...(empty && { source: "" }) } as const;
  if (work.dryRun) {
    const first = isSynchronous ? [] : [membersCommand(work, name, withPart(node, true))];
    return work.outcome(name, { plan: await work.rehearse([...first, choose]), next });
  }
  if (!isSynchronous) {
    await setMembers(work, name, withPart(node, true));
    work.undo(() => setMembers(work, name, withPart(node, false)), `The replica on ${node} is synchronous now.`);
    refuseNeedlessLoss(work.state, name, node);
  }
  await work.command(choose);
  work.keep();
  const { unconfirmed } = await work.confirmation(
    name,
    async () => describeGroup(work.state, idOfInstance(set.role.id, 0)),
    ({ state, ownerNode }) => state === "Online" && ownerNode === node,
  );
  const message = `Role '${name}' continues with the data on ${node}.`;
  return work.outcome(name, { message, next, ...(unconfirmed && { unconfirmed }) });
}

/** @throws MusterError if a copy with every commit is on a node that is up, and nothing is known against it */
function refuseNeedlessLoss(state: ClusterState, name: string, target: string): void {
  const set = findReplicaSet(state, name);
  const refuse = (what: string, command: string): never => {
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what, next: `This loses nothing: ${command}` });
  };
  if (describeRole(state, name).wantedState === "Offline")
    refuse(`Role '${name}' is set to offline, so its copies cannot be compared.`, muster`role start ${name}`);
  for (const member of set.members) {
    const { id, node } = member;
    const nodeState = describeNode(state, node).state;
    const hasFailed = instanceOn(state, set, id)?.server?.state === "Failed";
    if (nodeState === "Down" || hasFailed || reportOn(state, set, id)?.fitness === "unfit") continue;
    if (set.ledger.chosen?.node !== node && !isComplete(state, set, member)) continue;
    const what = `The copy on ${node} has every commit, and ${node} is up.`;
    if (nodeState === "Paused" && !isMemberUp(state, set, id)) refuse(what, muster`node resume ${node}`);
    const isAsynchronous = !findMember(state, set, target).isSynchronous;
    const first = isAsynchronous
      ? `${muster`replica set ${name} ${target} --synchronous`}, and once it is complete: `
      : "";
    refuse(what, `${first}${muster`role move ${name} --to ${target}`}`);
  }
}

function refuseUnfit(state: ClusterState, set: ReplicaSet, view: ReplicaSetView, node: string, isEmpty: boolean): void {
  const report = reportOn(state, set, findMember(state, set, node).id);
  if (report === null)
    throw invalid("node", `${node} cannot be promoted: ${memberOn(view, node).problem ?? "it has not reported yet"}`);
  const withData = set.members.filter(
    (one) => reportOn(state, set, one.id)?.copy != null || isComplete(state, set, one),
  );
  if (isEmpty && withData.length > 0)
    throw invalid("--empty", `it is only for a role without data, but ${withData[0]!.node} has data of this role`);
  if (isEmpty || (report.fitness !== "unfit" && report.copy !== null)) return;
  const advice =
    withData.length === 0 ? ". No member has reported data. To begin with an empty database, add --empty" : "";
  throw invalid("node", `${node} cannot be promoted: ${report.problem || "it has no data"}${advice}`);
}

function memberOn({ members }: ReplicaSetView, node: string): MemberView {
  return members.find((one) => one.node === node)!;
}

/** Describes the commits that the copy on `node` lacks, as far as they are known, as sentences. */
function lossOf(work: Work, view: ReplicaSetView, node: string): string[] {
  const { part, completeUntilWallMs: untilMs, figures } = memberOn(view, node);
  const others = view.members.filter((one) => one.node !== node);
  const lastMs = figures?.lastCommitWallMs ?? null;
  const positions = view.members.map((one) => `${one.node} ${one.figures?.positionText ?? "unknown"}`);
  const ahead = others.filter((one) => (one.figures?.position ?? -1) > (figures?.position ?? Infinity));
  const complete = others.filter(({ isComplete: has }) => has);
  return [
    `Commits that the copy on ${node} lacks are lost.`,
    untilMs === null
      ? `It is ${part === "asynchronous" ? "asynchronous" : "not known to be complete"}, ` +
        "so the number of lost commits is not known."
      : `It was last known to be complete at ${work.time(untilMs)}.`,
    lastMs === null
      ? "The time of its last commit is not known."
      : `The last commit that it has applied is from ${work.time(lastMs)}.`,
    `Positions: ${positions.join(", ")}.`,
    ...ahead.map((one) => `The copy on ${one.node} has a higher position, and may lack fewer commits.`),
    ...complete.map(
      (one) => `The copy on ${one.node} has every commit, but ${one.problem ?? "it cannot be promoted"}.`,
    ),
  ];
}
