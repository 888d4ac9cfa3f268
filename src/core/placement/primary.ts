import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { Score } from "../../model/inputs.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { propertyOf, resourceProperties } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { hasRunning } from "../state/group-state.ts";
import { isOfPrimary, roleOf } from "../state/instances.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { missingInstance } from "./following.ts";
import { hostOf, works } from "./instances.ts";
import { whyNotPromotable } from "./replicas.ts";

/** Which instance can be the primary, and the score that it reports (ScoreCommand). */

/**
 * Whether the instance there works and may be the primary, so that the primary's own resources, such as its address,
 * can run on that node.
 */
export function isServedOn(context: StepContext, primary: GroupRecord, node: NodeId): boolean {
  const host = hostOf(context, primary, node);
  if (host === undefined || !works(context, host) || whyNotPrimary(context, primary, node) !== null) return false;
  return missingInstance(context, context.state.tables.groups.get(host)!) === null;
}

/**
 * Why the score or the copy of an instance keeps the primary from its node, as the end of a sentence "node X …"; null =
 * it does not. A missing score promotes no instance, but does not stop a running primary.
 */
export function whyNotPrimary(context: StepContext, primary: GroupRecord, node: NodeId): string | null {
  const stale = whyNotPromotable(context, primary, node);
  if (stale !== null) return stale;
  const host = isOfPrimary(primary) ? hostOf(context, primary, node) : undefined;
  const score = host === undefined ? null : scoreOf(context, host);
  if (score === null || typeof score.value === "number" || !works(context, host!)) return null;
  const isPrimary = context.group(primary.id).owner === node && hasRunning(context.state, primary.id);
  return score.value === "unknown" && isPrimary ? null : describeScore(score);
}

/** The end of a sentence "node X …". */
export function describeScore({ value, reason }: Score): string {
  if (typeof value === "number") return `reports score ${value}`;
  const what = value === "no" ? "declines to be the primary" : "has not reported a score";
  return reason === "" ? what : `${what} (${reason})`;
}

/** The lowest score among the resources of an instance; null = none of them has a ScoreCommand. */
export function scoreOf(context: StepContext, instance: GroupId): Score | null {
  const rank = ({ value }: Score): number => (value === "no" ? -2 : value === "unknown" ? -1 : value);
  return scoredResources(context, instance)
    .map(({ id }): Score => context.resource(id).score ?? { value: "unknown", reason: "" })
    .reduce<Score | null>((lowest, one) => (lowest === null || rank(one) < rank(lowest) ? one : lowest), null);
}

/** The score of the instance on the node; -1 = it has none. */
export function scoreOn(context: StepContext, primary: GroupRecord, node: NodeId): number {
  const host = hostOf(context, primary, node);
  const value = host === undefined ? null : scoreOf(context, host)?.value;
  return typeof value === "number" ? value : -1;
}

/** Whether the group is the primary of a role whose instances report scores. */
export function isElected(context: StepContext, group: GroupRecord): boolean {
  return isOfPrimary(group) && scoredResources(context, roleOf(group)).length > 0;
}

/** The resources of an instance that report a score. A resource that an administrator has stopped is left out. */
export function scoredResources(context: StepContext, instance: GroupId): readonly ResourceRecord[] {
  return context.once(`scored resources of ${instance}`, () => {
    const group = context.state.tables.groups.get(instance)!;
    return context
      .resourcesOf(instance)
      .filter((one) => propertyOf(resourceProperties, one.properties, "ScoreCommand") !== "")
      .filter((one) => resourceWantedOnline(group, one));
  });
}
