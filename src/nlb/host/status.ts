import { muster } from "../../model/text/quote.ts";
import type { RuleReport } from "../core/assignment.ts";
import { EQUAL_SHARE } from "../core/assignment.ts";
import { inCanonicalOrder } from "../core/consistency.ts";
import { mapText } from "../core/map.ts";
import type { HostId, PortRule } from "../core/parameters.ts";
import { ruleKey } from "../core/parameters.ts";
import type { HostState, OutReason } from "../core/states.ts";
import { HostStateCode } from "../core/states.ts";
import type { Health } from "../core/views.ts";
import type { HostView, NlbStatus, RuleView } from "./facade.ts";
import type { BalancedHost } from "./files.ts";
import type { BalancerSnapshot } from "./messages.ts";
import type { KnownHost } from "./roster.ts";

/** Computes the status of a load balancing cluster as one host sees it. Pure. */
export function statusOf(
  snapshot: BalancerSnapshot,
  file: BalancedHost,
  names: ReadonlyMap<HostId, string>,
  silent: readonly KnownHost[],
  own: { readonly counted: string; readonly convergences: number },
  healthOf: (rule: string) => Health,
  wallMs = Date.now(),
): NlbStatus {
  const { map, self } = snapshot;
  const members = new Set(map?.members.map(({ host }) => host));
  const view = (host: Omit<HostView, "code" | "isMember">): HostView => ({
    ...host,
    code: host.state === "notHeard" ? null : HostStateCode[host.state],
    isMember: members.has(host.id),
  });
  const hosts = [
    view({
      id: self.host,
      name: file.host.name,
      address: null,
      state: snapshot.state,
      reason: snapshot.out.reason,
      why: ownProblem(snapshot, file),
      heardAgoMs: null,
    }),
    ...snapshot.peers.map(({ host, address, heartbeat, heardAgoMs, isMutual }) => {
      // A heartbeat that does not name this host's incarnation may be a recording.
      const state = isMutual || !isHealthy(heartbeat.state) ? heartbeat.state : "converging";
      // The peer cannot join: the parameters in its heartbeats differ from those of this host's map.
      const differs =
        heartbeat.reason === "none" && map !== null && !members.has(host) && heartbeat.wanted !== map.parameters;
      const reason = differs ? "parametersDiffer" : heartbeat.reason;
      return view({
        id: host,
        name: names.get(host) ?? null,
        address,
        state,
        reason,
        why: whyNot(host, state, reason, differs ? self.host : heartbeat.reasonHost),
        heardAgoMs,
      });
    }),
    ...silent.map((host) => view(silentView(host, wallMs))),
  ].sort((a, b) => a.id - b.id);
  const cluster = inCanonicalOrder(file.cluster);
  const ofMap = snapshot.mapParameters === null ? [] : inCanonicalOrder(snapshot.mapParameters).rules.map(ruleKey);
  return {
    cluster,
    self: self.host,
    hosts,
    rules: cluster.rules.map((rule, place) => {
      const values = valuesNow(snapshot, place);
      return ruleView(rule, ofMap.indexOf(ruleKey(rule)), snapshot, values, healthOf);
    }),
    map: map === null ? null : mapText(map.id),
    isConverged: hosts.every(({ state }) => state !== "converging"),
    convergences: own.convergences,
    engine: snapshot.engine,
    counted: own.counted,
    leaseMs: snapshot.lease.leaseMs,
    holdMs: snapshot.lease.holdMs,
    isLeaseOpen: snapshot.lease.isOpen,
    heartbeats: snapshot.heartbeats,
  };
}

function ownProblem({ state, why, rival }: BalancerSnapshot, { cluster }: BalancedHost): HostView["why"] {
  if (!isHealthy(state)) return { text: why.reason, next: why.next };
  if (rival === null) return null;
  return {
    text:
      `The machine ${rival} belongs to another cluster with the address ${cluster.primaryAddress}, so clients ` +
      "may get two answers. Run 'muster nlb host remove' on the machine that should not serve the address.",
    next: "muster nlb status",
  };
}

/** A host that is silent for less may only be rebooting, so its removal is not the next step. */
const GONE_AFTER_MS = 3_600_000;

/** Lists a silent host, which cannot report its own state. */
function silentView(
  { id, name, address, heardAtWallMs, hasStopped }: KnownHost,
  wallMs: number,
): Omit<HostView, "code" | "isMember"> {
  const heardAgoMs = Math.max(0, wallMs - heardAtWallMs);
  const what = hasStopped ? "It was stopped, and has not responded" : "It has not responded";
  return {
    id,
    name,
    address,
    state: "notHeard",
    reason: "none",
    why:
      heardAgoMs < GONE_AFTER_MS
        ? {
            text:
              `${what} for ${asText(heardAgoMs)}. Check its machine and its network: it rejoins when it is back. ` +
              `Only if it is gone for good: ${muster`nlb host remove ${id}`}.`,
            next: "muster nlb events",
          }
        : {
            text: `${what} for ${asText(heardAgoMs)}. Check its machine and its network. If it will not come back:`,
            next: muster`nlb host remove ${id}`,
          },
    heardAgoMs,
  };
}

/** "12 s", "3 min", "2 h" */
export function asText(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}

/** Weights and priorities as hosts report them now: one that changes no owner makes no new map. */
function valuesNow({ self, reports, wanted, peers }: BalancerSnapshot, place: number): ReadonlyMap<HostId, number> {
  const reported = peers.filter(({ heartbeat }) => heartbeat.wanted === wanted);
  const all = [
    [self.host, reports] as const,
    ...reported.map(({ host, heartbeat }) => [host, heartbeat.rules] as const),
  ];
  return new Map(all.flatMap(([host, { [place]: report }]) => (report === undefined ? [] : [[host, report.value]])));
}

function ruleView(
  rule: PortRule,
  position: number,
  snapshot: BalancerSnapshot,
  values: ReadonlyMap<HostId, number>,
  healthOf: (rule: string) => Health,
): RuleView {
  const key = ruleKey(rule);
  const { map } = snapshot;
  const owners = position === -1 ? undefined : map?.owners[position];
  const shares =
    owners === undefined
      ? []
      : map!.members.map(({ host }, place) => {
          const report = map!.reports[position]![place]!;
          return share(host, owners, { ...report, value: values.get(host) ?? report.value }, rule);
        });
  return {
    key,
    rule,
    shares,
    health: healthOf(key),
    openConnections: snapshot.openConnections?.[key] ?? 0,
    taken: snapshot.taken[key] ?? 0,
  };
}

function share(
  host: HostId,
  owners: Uint8Array,
  { value, state, isHealthy, capacity }: RuleReport,
  { mode }: PortRule,
): RuleView["shares"][number] {
  const parts = owners.reduce((sum, owner) => sum + Number(owner === host), 0);
  return {
    host,
    parts,
    of: owners.length,
    weight: mode !== "multiple" || value === EQUAL_SHARE ? null : value,
    handlingPriority: mode === "single" ? value : host,
    state,
    isHealthy,
    capacity,
  };
}

function isHealthy(state: HostState): boolean {
  return state === "converged" || state === "default";
}

/** Explains another host's state from its heartbeats. That host has more details. */
function whyNot(host: HostId, state: HostState, reason: OutReason, other: HostId): HostView["why"] {
  if (state === "stopped")
    return { text: "It serves no clients until it is started.", next: muster`nlb host start ${host}` };
  if (state === "suspended")
    return { text: "It accepts only the resume command.", next: muster`nlb host resume ${host}` };
  if (state === "draining")
    return {
      text: "It takes no new connections, and stops when its last connection closes.",
      next: muster`nlb host start ${host}`,
    };
  if (state === "mediaDisconnected")
    return { text: "Its adapter has no link, or cannot send heartbeats.", next: "ip address" };
  if (state !== "converging") return null;
  switch (reason) {
    case "listening":
      return { text: "It has just started. It only listens until all earlier leases have expired.", next: null };
    case "parametersDiffer":
      return { text: `Its parameters differ from those of host ${other}.`, next: muster`nlb host sync ${host}` };
    case "duplicateHost":
      return { text: "Another host has the same ID.", next: "muster nlb host set --id NUMBER" };
    case "standsAside":
      return {
        text: "It has withdrawn, because it cannot exchange heartbeats with all other hosts.",
        next: "muster nlb status",
      };
    case "filterFailed":
      return { text: "Its kernel refused the filter.", next: muster`nlb events --host ${host}` };
    case "mapUnreachable":
      return { text: "It cannot get the map from the other hosts.", next: muster`nlb events --host ${host}` };
    case "yielded":
      return { text: "It is joining the map of hosts that it could not reach before.", next: null };
    case "none":
      return { text: "The hosts are agreeing on their shares.", next: null };
  }
}
