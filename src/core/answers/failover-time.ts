import { EventCatalogue } from "../../model/events.ts";
import type { Hypothesis, Plan } from "../../model/explanations.ts";
import { PROFILES } from "../../model/heartbeat.ts";
import type { FailoverWaits } from "../../model/heartbeat.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { SERVED_BY_ADDRESS_ONLY } from "../../model/properties/health-checks.ts";
import { clientAddressOf, traitsOf } from "../../model/resource-types.ts";
import { UNSET } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import type { FailoverTime } from "../../model/views.ts";
import { commandForProfile, isVirtual } from "../../model/vms/hypervisors.ts";
import { quoted } from "../context/text.ts";
import { freezesWithGate, whyNotFrozen } from "../roles/frozen-programs.ts";
import { protectedResources, tenths } from "../roles/takeover-waits.ts";
import { hypervisorOf, nodeNumber, nodeText } from "../state/cluster-properties.ts";
import { startsBehindFence } from "../state/disks.ts";
import { roleOf } from "../state/instances.ts";
import { claimedFilesOf, waiverOf } from "../state/network-files.ts";
import { isOnHold } from "../state/on-hold.ts";
import { periodsOf, stoppedAtMs } from "../state/resiliency.ts";
import { requiresFencing } from "../state/role-claims.ts";
import type { ClusterState } from "../state/state.ts";
import { isResetAtOnce } from "../state/virtual-nodes.ts";
import { wantsAnything } from "../state/wanted.ts";
import { claimIdOf } from "../storage/claims.ts";
import { isWatchdogTrusted, resetDelayOf } from "../storage/watchdogs.ts";
import { nodeName } from "./describe.ts";
import { claimTimeOf } from "./tie-break.ts";

/** How long a role is away after the loss of its machine, and what would shorten that. */

const KEEP_HEARTBEAT =
  "Keep the present heartbeat: nodes are virtual machines, " +
  "and with a faster one even a short pause by the hypervisor would cause a failover.";
const NOTES_MAX = 20;

/** The predicted time of a failover; null = the role would not fail over, or the engine has no takeover waits. */
export function failoverTimeOf(state: ClusterState, group: GroupRecord): FailoverTime | null {
  const waits = state.failoverWaits;
  const owner = state.tables.groupRuntime.get(group.id)?.owner ?? null;
  if (waits === null || owner === null || state.sight !== null) return null;
  if (isOnHold(state, group) || !wantsAnything(state, group.id)) return null;
  const resources = state.resourceIdsOf(group.id).map((id) => state.tables.resources.get(id)!);
  const agent =
    nodeText(state, owner, "FenceAgent") === "" ? "A FenceAgent for its node" : "An answer from its fence agent";
  if (requiresFencing(group))
    return untilOff(state, owner, "it has RequireFencing=yes", `${agent} would shorten that.`);
  const unfenced = resources.filter((resource) => claimIdOf(state, resource) !== null);
  if (unfenced.length > 0) return withoutFence(state, owner, unfenced, waits, agent);
  const [periodMs] = Object.values(periodsOf(state, [group.id]));
  if (periodMs !== undefined) {
    const waitMs = stoppedAtMs({ permitUntilMs: waits.permitMs }, periodMs)!;
    return timed(
      waitMs,
      "its resiliency period has passed",
      `${agent} or a shorter resiliency period would shorten the wait.`,
    );
  }
  const unprotected = protectedResources(state, group.id);
  if (unprotected.length > 0 && isResetAtOnce(state, owner)) return afterReset(state, group, owner, waits);
  const hasVirtualNodes = state.nodeIds().some((node) => isVirtual(hypervisorOf(state, node)));
  const heartbeat = hasVirtualNodes ? KEEP_HEARTBEAT : shorterHeartbeat(waits);
  const leased = (waitMs: number, when: string, advice: string, pauseMs = waitMs): FailoverTime => {
    const time = timed(waitMs, when, advice);
    if (unprotected.length === 0) return time;
    const text =
      `${time.text} If the machine is paused for about ${tenths(pauseMs)} s or more, two copies can run. ` +
      "That can also happen after a shorter pause, if the machine resumes before its network does.";
    const prevent = `To rule out two copies: ${requireFencing(state, group)}`;
    // Advice to start sooner would also shorten the pause that is safe.
    return { ...time, text, advice: hasVirtualNodes ? `${KEEP_HEARTBEAT} ${prevent}` : advice };
  };
  const programs = unprotected.filter(({ protection }) => protection !== "gatedNetwork");
  for (const { resource } of programs) {
    const problem = whyNotFrozen(state, resource, owner);
    if (problem === null) continue;
    const advice = `${agent} would shorten that.${declaration(state, resource, resources)}`;
    return leased(waits.permitMs, `'${resource.name}' has been killed there, because ${problem}`, advice);
  }
  const [first] = programs;
  const viewMs = waits.detectionMs + claimTimeOf(state, [owner], () => 1);
  if (first === undefined)
    return leased(
      Math.max(viewMs, waits.leaseMs),
      "the loss is detected",
      heartbeat,
      Math.max(waits.detectionMs, waits.leaseMs),
    );
  const advice = declaration(state, first.resource, resources).trim() || heartbeat;
  const isPhysical = freezesWithGate(state, owner);
  const freezeMs = isPhysical ? waits.physicalFreezeMs : waits.freezeMs;
  // The lost machine gets one token to show that its kernel still answers: a physical one while it is being missed.
  const waitMs = Math.max(viewMs + (isPhysical ? 0 : waits.tokenMs), freezeMs);
  return leased(waitMs, "its programs on the lost machine are frozen", advice, Math.max(waits.detectionMs, freezeMs));
}

function requireFencing(state: ClusterState, group: GroupRecord): string {
  return muster`role set ${state.tables.groups.get(roleOf(group))!.name} RequireFencing=yes`;
}

/** The time of the agent itself is not known. */
function afterReset(state: ClusterState, group: GroupRecord, owner: NodeId, waits: FailoverWaits): FailoverTime {
  return timed(
    waits.detectionMs + claimTimeOf(state, [owner], () => 1) + waits.tokenMs,
    `the fence agent of ${nodeName(state, owner)} has switched it off`,
    `If the agent gets no answer, the role starts without that. To wait then too: ${requireFencing(state, group)}`,
  );
}

function untilOff(state: ClusterState, owner: NodeId, why: string, advice: string): FailoverTime {
  const name = nodeName(state, owner);
  const delay = nodeNumber(state, owner, "FenceDelay");
  const when = isResetAtOnce(state, owner) ? "at once" : `after ${delay} s (FenceDelay)`;
  const isReset = nodeText(state, owner, "FenceAgent") !== "" && delay !== UNSET;
  return {
    waitMs: null,
    text: `After the loss of its machine it waits until the machine is back or known to be off: ${why}.`,
    advice:
      `${isReset ? `The fence agent resets ${name} ${when}.` : advice} ` +
      `If you have checked that ${name} is off: ${muster`node declare-off ${name}`}`,
  };
}

/** For a role with disks or files that have no fence. */
function withoutFence(
  state: ClusterState,
  owner: NodeId,
  unfenced: readonly ResourceRecord[],
  waits: FailoverWaits,
  agent: string,
): FailoverTime {
  const [first] = unfenced as [ResourceRecord];
  const path = claimedFilesOf(state, first);
  const why = `'${first.name}' ${path === null ? "" : `writes to ${path}, which `}has no fence`;
  const delays = unfenced.flatMap((resource) => resetDelayOf(state, claimIdOf(state, resource)!) ?? []);
  const advice = `${agent} would shorten that.`;
  if (delays.length < unfenced.length) {
    const isIgnored = nodeText(state, owner, "Watchdog") !== "" && !isWatchdogTrusted(state, owner);
    const ignored = ", and the watchdog of a virtual machine counts only with TrustVirtualWatchdog=1";
    const time = untilOff(state, owner, isIgnored ? why + ignored : why, advice);
    return { ...time, advice: time.advice + (path === null ? "" : `.${waiverOf(state, first)}`) };
  }
  const waitMs = waits.permitMs + Math.max(...delays);
  const time = timed(waitMs, `its watchdog has reset it, because ${why}`, advice);
  if (!isVirtual(hypervisorOf(state, owner))) return time;
  return {
    waitMs,
    text: `${time.text} If the machine is paused for about ${tenths(waitMs)} s or more, two nodes can write to it.`,
    advice: `To rule that out: ${muster`node set ${nodeName(state, owner)} TrustVirtualWatchdog=no`}`,
  };
}

function shorterHeartbeat({ tokenMs }: FailoverWaits): string {
  if (tokenMs <= PROFILES.fast)
    return "The cluster's heartbeat is already as short as in the fastest profile, or shorter.";
  const command = commandForProfile(tokenMs > PROFILES.standard ? "standard" : "fast");
  return `On a reliable network, a shorter heartbeat would shorten that: ${command}`;
}

function timed(waitMs: number, when: string, advice: string): FailoverTime {
  const text = `After the loss of its machine it starts elsewhere in about ${tenths(waitMs)} s, when ${when}.`;
  return { waitMs, text, advice };
}

/** The property with which the resource would need no wait of its own, as a sentence after a space; "" = none. */
function declaration(state: ClusterState, resource: ResourceRecord, all: readonly ResourceRecord[]): string {
  const set = (property: string): string => muster`resource set ${resource.name} ${property}=yes`;
  if (numberPropertyOf(resourceProperties, resource.properties, "FailoverWhenFrozen") === 0)
    return ` If its frozen copy can do no harm: ${set("FailoverWhenFrozen")}`;
  if (!traitsOf(resource.type).keepsProgramRunning) return "";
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
