import { MusterError, invalid } from "../../model/errors.ts";
import { addressBytes, normalizeAddress } from "../../model/networks/addresses.ts";
import { muster } from "../../model/text/quote.ts";
import type { RuleReport } from "./assignment.ts";
import { EQUAL_SHARE, countingWeights } from "./assignment.ts";
import { bucketOf } from "./hash.ts";
import type { NlbMap } from "./map.ts";
import { membersText } from "./map.ts";
import type { ClusterParameters, HostId, PortRule } from "./parameters.ts";
import { ruleKey, ruleSeed, virtualAddresses } from "./parameters.ts";

/** Explains which host takes a packet. It follows the decisions of the packet filter, in the same order. */

export interface ConnectionQuery {
  readonly client: string;
  /** Needed where the rule has no affinity. */
  readonly clientPort: number | null;
  readonly address: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
}

export interface Answer {
  /** The host that accepts the packet; null = all hosts drop the packet. */
  readonly host: HostId | null;
  /** Key of the rule that decides; null = no rule covers it. */
  readonly rule: string | null;
  readonly bucket: number | null;
  /** One sentence for each step, in order. */
  readonly steps: readonly string[];
}

/**
 * Answers for a new connection or a datagram: connections that are open stay where they are.
 *
 * @param cluster the parameters that the map is made for, rules in canonical order
 * @param dedicated addresses of hosts that are never balanced, by address in normal form
 * @throws MusterError MUSTER_INVALID_ARGUMENT when an address is wrong or a port is missing
 */
export function whoTakes(
  query: ConnectionQuery,
  cluster: ClusterParameters,
  map: NlbMap,
  dedicated: ReadonlyMap<string, HostId> = new Map(),
): Answer {
  const client = addressBytes(query.client, "client");
  const address = normalizeAddress(query.address, "address");
  const { port, protocol } = query;
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw new MusterError("MUSTER_PROPERTY_RANGE", {
      field: "port",
      value: port,
      range: "whole numbers from 0 to 65535",
    });
  const answer = (host: HostId | null, ...steps: string[]): Answer => ({ host, rule: null, bucket: null, steps });
  const owner = dedicated.get(address);
  if (owner !== undefined)
    return answer(owner, `${address} is the dedicated address of host ${owner}, which is never balanced.`);
  const known = virtualAddresses(cluster);
  if (!known.includes(address))
    return answer(null, `${address} is not an address of the cluster. Its addresses: ${known.join(", ")}.`);
  const first = `${address} is a virtual address. It is served by ${membersText(map)}.`;
  const position = ruleFor(cluster.rules, address, port, protocol);
  if (position === -1)
    return answer(
      map.defaultHost,
      first,
      `No port rule covers ${protocol} port ${port}.`,
      `The default host takes what no rule covers: host ${map.defaultHost}.`,
    );
  const taken = byRule(query, client, cluster.rules[position]!, map, position);
  return { ...taken, steps: [first, ...taken.steps] };
}

function byRule(query: ConnectionQuery, client: Uint8Array, rule: PortRule, map: NlbMap, position: number): Answer {
  const key = ruleKey(rule);
  const owners = map.owners[position]!;
  const steps = [
    rule.virtualAddress === null
      ? `The port rule '${key}' covers it.`
      : `The port rule '${key}' covers it. A rule for one address takes precedence over a rule for all addresses.`,
  ];
  if (rule.mode === "disabled")
    return {
      host: null,
      rule: key,
      bucket: null,
      steps: [...steps, "The rule is disabled: all hosts drop the packet."],
    };
  if (rule.mode === "single") {
    const host = owners[0] === 0 ? null : owners[0]!;
    const place = map.members.findIndex((member) => member.host === host);
    const why =
      host === null
        ? "No host takes it, because the rule is draining or disabled on all hosts."
        : `Host ${host} takes all of it. It has the lowest handling priority ` +
          `(${map.reports[position]?.[place]?.value}) of the hosts that are enabled and healthy.`;
    return { host, rule: key, bucket: null, steps: [...steps, why] };
  }
  if (rule.affinity === "none" && query.clientPort === null)
    throw invalid("clientPort", `it is required, because the rule '${key}' has no affinity`);
  const bucket = bucketOf(client, query.clientPort ?? 0, rule.affinity, ruleSeed(rule), owners.length);
  const hashed = {
    none: `the client ${query.client} and its port ${query.clientPort}`,
    single: `the client ${query.client}`,
    network: `the network of the client ${query.client} (its first ${client.length === 4 ? 24 : 64} bits)`,
  }[rule.affinity];
  const host = owners[bucket] === 0 ? null : owners[bucket]!;
  steps.push(
    `The affinity is ${rule.affinity}: the hash of ${hashed} is bucket ${bucket} of ${owners.length}.`,
    host === null
      ? "No host owns the bucket, so no host takes new connections of this rule."
      : `Host ${host} owns the bucket (${shareText(map, position, host)}).`,
  );
  if (rule.timeoutMinutes > 0 && rule.affinity !== "none")
    steps.push(
      `Extended affinity: a client that another host served in the last ${rule.timeoutMinutes} minutes stays there.`,
    );
  return { host, rule: key, bucket, steps };
}

/** The rule of that very address, else one of all; -1 = none. */
function ruleFor(rules: readonly PortRule[], address: string, port: number, protocol: "tcp" | "udp"): number {
  const covers = (rule: PortRule): boolean =>
    port >= rule.startPort && port <= rule.endPort && (rule.protocol === "both" || rule.protocol === protocol);
  const own = rules.findIndex((rule) => rule.virtualAddress === address && covers(rule));
  return own === -1 ? rules.findIndex((rule) => rule.virtualAddress === null && covers(rule)) : own;
}

function shareText(map: NlbMap, rule: number, host: HostId): string {
  const owners = map.owners[rule]!;
  const owned = owners.reduce((count, owner) => count + (owner === host ? 1 : 0), 0);
  return `${owned} of ${owners.length} buckets, ${((100 * owned) / owners.length).toFixed(1)}%`;
}

/** Why a host has the share of a rule that it has. */
export function whyShare(cluster: ClusterParameters, map: NlbMap, rule: string, host: HostId): string {
  const position = cluster.rules.findIndex((other) => ruleKey(other) === rule);
  const place = map.members.findIndex((member) => member.host === host);
  if (position === -1) throw invalid("rule", `there is no rule '${rule}'`);
  if (place === -1) return `Host ${host} has no share, because it is not serving. See: ${muster`nlb why ${host}`}`;
  const { mode } = cluster.rules[position]!;
  const reports = map.reports[position]!;
  const report = reports[place]!;
  if (mode === "disabled") return `The rule '${rule}' is disabled on all hosts.`;
  if (report.state !== "enabled")
    return (
      `Host ${host} takes no new connections, because the rule is ${report.state} there. ` +
      `Enable it: ${muster`nlb rule enable ${rule} --host ${host}`}`
    );
  if (mode === "single") {
    const owner = map.owners[position]![0]!;
    return owner === host
      ? `Host ${host} takes all of it: of the available hosts, it has the lowest handling priority (${report.value}).`
      : `Host ${owner} takes all of it: it has a lower handling priority. ` +
          `To change that: ${muster`nlb rule set ${rule} --host ${host} --priority NUMBER`}`;
  }
  const isNoneHealthy = reports.every((one: RuleReport) => one.state !== "enabled" || !one.isHealthy);
  if (!report.isHealthy && !isNoneHealthy)
    return `Host ${host} has no share, because its health probe for the rule fails. Check the service on that host.`;
  const weights = countingWeights(map.members.map((member, at) => ({ host: member.host, report: reports[at]! })));
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const capacity = report.capacity === 100 ? "" : `, reduced to ${report.capacity}% by its metric`;
  const weight = `weight ${report.value === EQUAL_SHARE ? "equal" : report.value}${capacity}`;
  return (
    `Host ${host} has ${shareText(map, position, host)}: ${weights[place]} of a total weight of ${total} (${weight}).` +
    (isNoneHealthy ? " No host is healthy, so health is ignored." : "")
  );
}
