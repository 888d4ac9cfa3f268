import { EventCatalogue } from "../../model/events.ts";
import type { Hypothesis, Plan } from "../../model/explanations.ts";
import { tokenFromHeartbeat } from "../../model/heartbeat.ts";
import type { FailoverWaits } from "../../model/heartbeat.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { SERVED_BY_ADDRESS_ONLY } from "../../model/properties/health-checks.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import type { FailoverTime } from "../../model/views.ts";
import { quote, quoted } from "../context/words.ts";
import { whyNotFrozen } from "../roles/frozen-programs.ts";
import { protectedResources, tenths } from "../roles/takeover-waits.ts";
import { nodeText } from "../state/cluster-properties.ts";
import { startsBehindFence } from "../state/disks.ts";
import { isOnHold } from "../state/on-hold.ts";
import { periodsOf, stoppedAtMs } from "../state/resiliency.ts";
import type { ClusterState } from "../state/state.ts";
import { wantsAnything } from "../state/wanted.ts";
import { claimIdOf } from "../storage/claims.ts";

/** How long a role is away after the loss of its machine, and what would shorten that. */

/** The defaults of this pair stand for the profile, so merely lowering one of them would lengthen the token. */
const SHORTEST_HEARTBEAT = { SameSubnetDelay: 250, SameSubnetThreshold: 3 } as const;
const NOTES_MAX = 20;

/** null = the role would not fail over, or the engine has no takeover waits. */
export function failoverTimeOf(state: ClusterState, group: GroupRecord): FailoverTime | null {
  const waits = state.failoverWaits;
  const owner = state.tables.groupRuntime.get(group.id)?.owner ?? null;
  if (waits === null || owner === null || state.sight !== null) return null;
  if (isOnHold(state, group) || !wantsAnything(state, group.id)) return null;
  const resources = state.resourceIdsOf(group.id).map((id) => state.tables.resources.get(id)!);
  const agent =
    nodeText(state, owner, "FenceAgent") === "" ? "A FenceAgent for its node" : "An answer from its fence agent";
  const unfenced = resources.find((resource) => claimIdOf(state, resource) !== null);
  if (unfenced !== undefined)
    return {
      waitMs: null,
      text: `After the loss of its machine it waits until that is known to be off: '${unfenced.name}' has no fence.`,
      advice: `${agent} would shorten that.`,
    };
  const [periodMs] = Object.values(periodsOf(state, [group.id]));
  if (periodMs !== undefined) {
    const waitMs = stoppedAtMs({ permitUntilMs: waits.permitMs }, periodMs)!;
    return timed(waitMs, "its resiliency period has passed", `${agent} or a shorter period would shorten that.`);
  }
  const programs = protectedResources(state, group.id).filter(({ protection }) => protection !== "gatedNetwork");
  for (const { resource } of programs) {
    const problem = whyNotFrozen(state, resource, owner);
    if (problem === null) continue;
    const advice = `${agent} would shorten that.${declaration(state, resource, resources)}`;
    return timed(waits.permitMs, `'${resource.name}' has been killed there, because ${problem}`, advice);
  }
  const [first] = programs;
  if (first === undefined)
    return timed(Math.max(waits.detectionMs, waits.leaseMs), "the loss is detected", shorterHeartbeat(waits));
  const advice = declaration(state, first.resource, resources).trim() || shorterHeartbeat(waits);
  return timed(Math.max(waits.detectionMs, waits.freezeMs), "its programs are frozen there", advice);
}

function shorterHeartbeat({ tokenMs }: FailoverWaits): string {
  if (tokenFromHeartbeat(SHORTEST_HEARTBEAT, [], tokenMs).tokenMs >= tokenMs)
    return "No heartbeat setting would shorten that.";
  const { SameSubnetDelay, SameSubnetThreshold } = SHORTEST_HEARTBEAT;
  const command = `muster cluster set SameSubnetDelay=${SameSubnetDelay}ms SameSubnetThreshold=${SameSubnetThreshold}`;
  return `On a reliable network, a shorter heartbeat would shorten that: ${command}`;
}

function timed(waitMs: number, when: string, advice: string): FailoverTime {
  const text = `After the loss of its machine it starts elsewhere in about ${tenths(waitMs)} s, when ${when}.`;
  return { waitMs, text, advice };
}

/** The property with which the resource would need no wait of its own, as a sentence after a space; "" = none. */
function declaration(state: ClusterState, resource: ResourceRecord, all: readonly ResourceRecord[]): string {
  const set = (property: string): string => `muster resource set ${quote(resource.name)} ${property}=1`;
  if (numberPropertyOf(resourceProperties, resource.properties, "FailoverWhenFrozen") === 0)
    return ` If it writes to no shared storage without a fence: ${set("FailoverWhenFrozen")}`;
  if (!["Generic Application", "Generic Service"].includes(resource.type)) return "";
  if (startsBehindFence(state, resource))
    return ` If it writes only to its disks, it can start sooner: ${set("WritesOnlyToDisks")}`;
  if (all.every((one) => clientAddressOf(one) === null)) return "";
  return ` If a second copy without clients does no harm, it can start sooner: ${set(SERVED_BY_ADDRESS_ONLY)}`;
}

/** For "what if": the failover times of the roles that a lost node has now. Roles with the same time share a note. */
export function failoverNotes(state: ClusterState, steps: readonly Hypothesis[], plan: Plan): string[] {
  const isLoss = ({ what }: Hypothesis): boolean =>
    what === "nodeDown" || what === "nodesDown" || what === "networkCut";
  if (steps.length !== 1 || !isLoss(steps[0]!)) return [];
  const failedOver = new Set(
    plan.events.flatMap(({ code, group }) => (code === EventCatalogue.GroupFailover.code ? [group] : [])),
  );
  const times = plan.groups.flatMap(({ group }) => {
    const record = failedOver.has(group) ? state.tables.groups.get(state.groupIdNamed(group) ?? "") : undefined;
    const time = record === undefined ? null : failoverTimeOf(state, record);
    return time === null ? [] : [{ group, note: `${time.text} ${time.advice}` }];
  });
  const notes = [...Map.groupBy(times, ({ note }) => note)].map(
    ([note, some]) => `${quoted(some.map(({ group }) => group))}: ${note}`,
  );
  return notes.length <= NOTES_MAX
    ? notes
    : [...notes.slice(0, NOTES_MAX), "For the other roles, see: muster why ROLE"];
}
