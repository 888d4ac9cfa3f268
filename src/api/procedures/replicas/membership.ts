import { describeNode, describeReplicaSet, findMember, findReplicaSet, whereDataStay } from "../../../core/index.ts";
import type { ReplicaSet } from "../../../core/index.ts";
import type { Command } from "../../../model/commands/index.ts";
import { invalid } from "../../../model/errors.ts";
import { same } from "../../../model/identifiers.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { muster } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";
import { whyNoCopyOn } from "./members.ts";

/** `replica add`, `set`, `rebuild` and `remove`. The core checks the members that result. */

type Members = readonly { readonly node: string; readonly isSynchronous: boolean }[];

/** @param change of the members as they are now, which may be later than the checks */
export function membersCommand(work: Work, group: string, change: (members: Members) => Members): Command {
  const set = findReplicaSet(work.state, group);
  const members = change(set.members);
  const AsynchronousReplicas = members.filter(({ isSynchronous }) => !isSynchronous).map(({ node }) => node);
  const possibleOwners = members.map(({ node }) => node);
  // The nodes need no examination: a new member has had one, and a repair must work while they are failing.
  const about = { resource: set.resource.name, force: true };
  return { verb: "resource.set", ...about, possibleOwners, privateProperties: { AsynchronousReplicas } };
}

export function setMembers(work: Work, group: string, change: (members: Members) => Members) {
  return work.command(membersCommand(work, group, change));
}

export function withPart(node: string, isSynchronous: boolean): (members: Members) => Members {
  return (members) => [...members.filter((one) => one.node !== node), { node, isSynchronous }];
}

const toFollow = ({ role }: ReplicaSet): string[] => [`Follow it with: ${muster`replica list ${role.name}`}`];

export async function addReplica(work: Work, input: InputOf<"replica add">): Promise<ProcedureOutcome> {
  const set = findReplicaSet(work.state, input.group);
  const { name } = set.role;
  const { name: node, state } = describeNode(work.state, input.node);
  if (set.members.some((one) => same(one.node, node))) throw invalid("node", `${node} already has a copy of '${name}'`);
  const problem = await whyNoCopyOn(work, node, set.resource.privateProperties);
  if (problem !== null) throw invalid("node", `${node} cannot keep a copy: ${problem}`);
  if (state === "Paused") work.warn(`${node} is paused, so it gets its copy after: ${muster`node resume ${node}`}`);
  const { plan } = await setMembers(work, name, withPart(node, input.asynchronous !== true));
  return work.outcome(name, plan ? { plan } : { message: `${node} gets a copy of '${name}'.`, next: toFollow(set) });
}

export async function setReplica(work: Work, input: InputOf<"replica set">): Promise<ProcedureOutcome> {
  const { synchronous = false, asynchronous = false } = input;
  if (synchronous === asynchronous) throw invalid("--synchronous", "give either --synchronous or --asynchronous");
  const set = findReplicaSet(work.state, input.group);
  const { name } = set.role;
  const { node } = findMember(work.state, set, input.node);
  if (asynchronous) warnOfRedundancy(work, set, node);
  const { plan } = await setMembers(work, name, withPart(node, synchronous));
  const message = `The replica of '${name}' on ${node} is ${synchronous ? "synchronous" : "asynchronous"}.`;
  return work.outcome(name, plan ? { plan } : { message, next: synchronous ? toFollow(set) : [] });
}

export async function removeReplica(work: Work, input: InputOf<"replica remove">): Promise<ProcedureOutcome> {
  const set = findReplicaSet(work.state, input.group);
  const { name } = set.role;
  const { node } = findMember(work.state, set, input.node);
  warnOfRedundancy(work, set, node);
  const { plan } = await setMembers(work, name, (members) => members.filter((one) => one.node !== node));
  const next = [whereDataStay(set, [node])];
  return work.outcome(name, plan ? { plan, next } : { message: `${node} is no longer a member of '${name}'.`, next });
}

export async function rebuildReplica(work: Work, input: InputOf<"replica rebuild">): Promise<ProcedureOutcome> {
  const set = findReplicaSet(work.state, input.group);
  const { name } = set.role;
  const { node } = findMember(work.state, set, input.node);
  warnOfRedundancy(work, set, node);
  const { plan } = await work.command({ verb: "replica.rebuild", group: name, node });
  return work.outcome(
    name,
    plan ? { plan } : { message: `${node} gets a fresh copy of '${name}'.`, next: toFollow(set) },
  );
}

function warnOfRedundancy(work: Work, set: ReplicaSet, leaving: string): void {
  const { members, minimumCopies } = describeReplicaSet(work.state, set);
  if (members.some(({ node, part }) => node === leaving && part === "asynchronous")) return;
  const left = members.filter(({ node, isComplete }) => node !== leaving && isComplete).map(({ node }) => node);
  if (left.length === 1)
    work.warn(`After this change, only the copy on ${left[0]} is complete, so the role cannot fail over.`);
  if (left.length < minimumCopies && left.length > 0)
    work.warn(`Commits wait until ${minimumCopies} copies are complete (MinimumCopies).`);
  else if (left.length === minimumCopies && left.length > 1)
    work.warn(`After this change, commits wait if one of ${left.join(", ")} is lost (MinimumCopies).`);
}
