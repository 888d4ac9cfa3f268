import type { RiskLine, Risks } from "../../model/health.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import { traitsOf, usedVolumeOf } from "../../model/resource-types.ts";
import type { ReadinessView } from "../../model/roles/readiness.ts";
import { couldNot, isMigrationProblem } from "../../model/roles/readiness.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { volumePath } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import { peersOf } from "../placement/affinity.ts";
import { whyNeverOn } from "../placement/obstacles.ts";
import { startsAfter } from "../roles/start-order.ts";
import { allProviders } from "../state/dependency.ts";
import { whyDamageStops } from "../state/disks.ts";
import { roleOf } from "../state/instances.ts";
import { sortedText } from "../state/order.ts";
import { isReadinessChecked } from "../state/readiness-digest.ts";
import { hasChecked, hasCheckedAll, readinessProblem } from "../state/readiness.ts";
import type { KnownProblem } from "../state/readiness.ts";
import { asRunning } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { nodeName, nodeRow } from "./describe.ts";
import { contextOf, nowOf } from "./query-context.ts";

/** Readiness as people see it, and what a node has to check. Reads only. */

interface Problem extends KnownProblem {
  readonly node: NodeId;
  readonly role: GroupRecord;
  readonly resource: ResourceRecord;
}

/** The current problems of a node. Of a role with several instances, each problem is listed once. */
function problemsOn(state: ClusterState, node: NodeId): Problem[] {
  const { groups, memos, readiness, resources } = state.tables;
  const found = new Map<string, Problem>();
  for (const id of sortedText([...Object.keys(readiness.get(String(node))?.problems ?? {}), ...memos.keys()])) {
    const resource = resources.get(id);
    const problem =
      resource === undefined ? null : (readinessProblem(state, resource, node) ?? damageProblem(state, resource));
    if (resource === undefined || problem === null) continue;
    if (isMigrationProblem(problem.text) && asRunning(state, resource) === resource) continue;
    const group = groups.get(resource.group)!;
    if (whyNeverOn(contextOf(state), group, node) !== null) continue;
    const key = `${roleOf(group)} ${problem.text}`;
    if (!found.has(key)) found.set(key, { ...problem, node, resource, role: groups.get(roleOf(group))! });
  }
  return [...found.values()];
}

function damageProblem(state: ClusterState, resource: ResourceRecord): KnownProblem | null {
  const text = whyDamageStops(state, resource);
  const sinceMs = state.tables.resourceRuntime.get(resource.id)?.reason.sinceMs ?? nowOf(state);
  return text === null ? null : { text, digest: "", sinceMs };
}

/** Every node, without the age of its results, which only the node itself knows. */
export function describeReadiness(state: ClusterState): Omit<ReadinessView, "ageMs">[] {
  return state.nodeIds().map((node) => ({
    node: nodeName(state, node),
    isChecked: state.sight === null && hasCheckedAll(state, node),
    problems: problemsOn(state, node).map(({ role, resource, text, isUnknown, sinceMs }) => ({
      role: role.name,
      resource: resource.name,
      text,
      isUnknown: isUnknown === true,
      forMs: Math.max(0, nowOf(state) - sinceMs),
    })),
  }));
}

/** Whether the node has a current result for each resource of the role. */
export function hasCheckedRole(state: ClusterState, group: GroupRecord, node: NodeId): boolean {
  return state.resourceIdsOf(group.id).every((id) => hasChecked(state, state.tables.resources.get(id)!, node));
}

/** One sentence for each problem of the node. */
export function readinessFacts(state: ClusterState, node: NodeId): string[] {
  return problemsOn(state, node).map((problem) => sentenceOf(["It"], problem));
}

function sentenceOf(nodes: readonly string[], problem: Problem): string {
  const { resource, role, text } = problem;
  return `${nodes.join(", ")} ${couldNot(problem)} '${resource.name}' of role '${role.name}': ${text}.`;
}

/** Nodes that are up and not ready for something that is set to online. Equal problems share a line. */
export function readinessRisks(state: ClusterState): Risks {
  const problems = state
    .nodeIds()
    .filter((node) => nodeRow(state, node).state === "Up")
    .flatMap((node) => problemsOn(state, node))
    .filter(({ role, resource }) => resourceWantedOnline(role, resource));
  const all = [...Map.groupBy(problems, ({ resource, text }) => `${resource.id} ${text}`).values()];
  const open = all.filter(([one]) => numberPropertyOf(groupProperties, one!.role.properties, "AcceptedRisk") !== 1);
  const risks = open.map((same): RiskLine => {
    const nodes = same.map(({ node }) => nodeName(state, node));
    return {
      text: sentenceOf(nodes, same[0]!),
      command: isMigrationProblem(same[0]!.text)
        ? muster`resource restart ${same[0]!.resource.name}`
        : muster`node check ${nodes}`,
      accept: muster`role set ${same[0]!.role.name} AcceptedRisk=yes`,
    };
  });
  return { risks, accepted: all.length - open.length };
}

/** Whether the node checks the resource. */
export function isCheckedOn(resource: ResourceRecord, node: NodeId): boolean {
  return isReadinessChecked(resource) && resource.possibleOwners?.includes(node) !== false;
}

/** These agents mount and create no files for the resources that depend on them. */
const ADDRESS_AGENT = /^ocf:[^:]+:IP/;

/**
 * Paths that may exist only on the node where the role runs, so that their absence elsewhere means nothing: files that
 * follow the role, its disks, or any path ("/") if the resource may need a file system that is mounted with the role.
 */
export function pathsThatFollow(state: ClusterState, resource: ResourceRecord): string[] {
  const { groups } = state.tables;
  const isKnown = (one: ResourceRecord): boolean =>
    traitsOf(one.type).providesOnlyKnownPaths ?? ADDRESS_AGENT.test(one.type);
  if (!allProviders(state, resource).every(isKnown)) return ["/"];
  const group = groups.get(resource.group)!;
  const isTied = peersOf(state, group).some(({ type, hard }) => hard && type === "SameNode");
  if (isTied && startsAfter(state, group).length > 0) return ["/"];
  return pathsOfRole(state, group.id);
}

/** The files that follow a role, and the mount points of its disks and volumes. */
export function pathsOfRole(state: ClusterState, group: string): string[] {
  return state.resourceIdsOf(group).flatMap((id) => {
    const other = state.tables.resources.get(id)!;
    const volume = usedVolumeOf(other);
    if (volume !== null) return [volumePath(volume)];
    const mountPoint = mountPointOf(other);
    return [...(other.checkpoints ?? []), ...(mountPoint === "" ? [] : [mountPoint])];
  });
}
