import { muster } from "../../model/text/quote.ts";
import { whyNotTaking } from "./adopting.ts";
import type { NlbState } from "./convergence-state.ts";
import { isAgreed, isCompatible } from "./hearing.ts";
import { membersText } from "./map.ts";
import { hostState } from "./sending.ts";
import type { HostState } from "./states.ts";
import { HostStateCode } from "./states.ts";

/** The state of a host as its own convergence sees it, the reason, and the one command that helps. */
export interface HostReason {
  readonly state: HostState;
  /** Windows' number. */
  readonly code: number;
  readonly reason: string;
  /** The command that helps; null = nothing has to be done. */
  readonly next: string | null;
}

export function whyHost(state: NlbState, nowMs: number): HostReason {
  const now = hostState(state);
  return { state: now, code: HostStateCode[now], ...reasonOf(state, now, nowMs) };
}

type Reason = Pick<HostReason, "reason" | "next">;

function reasonOf(state: NlbState, now: HostState, nowMs: number): Reason {
  const { self } = state;
  switch (now) {
    case "stopped":
      return { reason: `Load balancing is stopped on host ${self.host}.`, next: muster`nlb host start ${self.host}` };
    case "suspended":
      return {
        reason: `Load balancing is suspended on host ${self.host}. It accepts only the command resume.`,
        next: muster`nlb host resume ${self.host}`,
      };
    case "mediaDisconnected":
      return {
        reason: "The adapter has no link, or cannot send heartbeats. See the log.",
        next: "ip address show",
      };
    case "draining":
      return {
        reason: `Host ${self.host} takes no new connections. It stops when the last one closes${openText(state)}.`,
        next: muster`nlb host start ${self.host}`,
      };
    case "converged":
    case "default":
      return whyServing(state);
    case "converging":
      return whyConverging(state, nowMs);
  }
}

function whyServing({ map, wanted, health }: NlbState): Reason {
  const failing = wanted.ruleKeys.filter((key) => health.get(key)?.isHealthy === false);
  if (failing.length === 0) return { reason: `It is serving. The load is shared by ${membersText(map!)}.`, next: null };
  return {
    reason: `It is a member, but its health probe fails for ${failing.join(", ")}.`,
    next: muster`nlb why ${failing[0]!}`,
  };
}

function openText(state: NlbState): string {
  if (state.openConnections === null) return "";
  return ` (${Object.values(state.openConnections).reduce((sum, open) => sum + open, 0)} open)`;
}

function whyConverging(state: NlbState, nowMs: number): Reason {
  if (!state.hasBegun)
    return {
      reason: "The kernel has not yet confirmed that nothing is left from before the last start.",
      next: "nft list ruleset",
    };
  switch (state.out.reason) {
    case "listening": {
      const leftMs = Math.max(0, state.listeningSinceMs + state.wanted.timing.holdMs - nowMs);
      return {
        reason: `It serves no clients for another ${leftMs} ms, until all earlier leases have expired.`,
        next: null,
      };
    }
    case "standsAside":
      return {
        reason:
          "It cannot exchange heartbeats with all other hosts, and has the fewest connections, so it has withdrawn.",
        next: "ping the dedicated addresses of the other hosts, then: muster nlb status",
      };
    case "duplicateHost":
      return { reason: `Another host also has the ID ${state.self.host}.`, next: "muster nlb host set --id NUMBER" };
    case "filterFailed":
      return { reason: "The kernel refused the filter.", next: "nft list ruleset" };
    case "mapUnreachable":
      return {
        reason:
          "It receives heartbeats, but cannot get the map from the other hosts. It tries again at growing intervals.",
        next:
          "check that no firewall blocks TCP between the dedicated addresses. " +
          `To try at once: ${muster`nlb host stop ${state.self.host}`} && ${muster`nlb host start ${state.self.host}`}`,
      };
    default:
      return state.map === null ? whyNoMap(state) : whyNotConverged(state, nowMs);
  }
}

function whyNoMap(state: NlbState): Reason {
  const differs = [...state.peers.values()].find(
    (peer) => peer.isMutual && peer.heartbeat.wants && !isCompatible(state, peer.heartbeat),
  );
  if (differs !== undefined) {
    const there = differs.heartbeat.rules.length;
    const here = state.wanted.cluster.rules.length;
    const counts = there === here ? "" : ` (${there} port rules there, ${here} here)`;
    return {
      reason: `Host ${differs.host} has other parameters${counts}. This host cannot join until they are equal.`,
      next: muster`nlb host sync ${state.self.host} --from ${differs.host} --dry-run`,
    };
  }
  if (!isAgreed(state)) return { reason: "The hosts do not yet agree on which hosts are there.", next: null };
  return { reason: "It waits until the hosts have divided the load again, and have included it.", next: null };
}

function whyNotConverged(state: NlbState, nowMs: number): Reason {
  const waiting = whyNotTaking(state, nowMs);
  switch (waiting?.for) {
    case "release":
      return {
        reason:
          "The kernel has not yet confirmed that this host has stopped " +
          "serving the clients that now belong to other hosts.",
        next: null,
      };
    case "member":
      return {
        reason: `Host ${waiting.host} has not yet stopped serving the clients that now belong to other hosts.`,
        next: muster`nlb why ${waiting.host}`,
      };
    case "echo":
      return { reason: `Host ${waiting.host} has not yet answered a heartbeat in this map.`, next: null };
    case "hold":
      return {
        reason:
          `Host ${waiting.host} is no longer in the map, ` +
          `but its lease may last another ${waiting.untilMs - nowMs} ms.`,
        next: null,
      };
    case "lists":
      return { reason: "The lists for extended affinity are still loading.", next: null };
    default: {
      const other = state.map!.members.find(
        ({ host }) => host !== state.self.host && state.peers.get(host)?.heartbeat.isTaken !== true,
      );
      return other === undefined
        ? { reason: "The kernel is loading the share of this host.", next: null }
        : { reason: `Host ${other.host} has not yet taken its share.`, next: muster`nlb why ${other.host}` };
    }
  }
}
