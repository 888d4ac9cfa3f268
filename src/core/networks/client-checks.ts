import { hashText } from "../../model/hash.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, NetworkInterfaceRecord, ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import { ResourceStatus } from "../../model/states.ts";
import { ClientCheck } from "../../model/status/client-checks.ts";
import type { StepContext } from "../context/context.ts";
import type { ClientFinding } from "../state/client-checks.ts";
import { steppedMembers } from "../state/cluster-properties.ts";
import { primaryOf } from "../state/instances.ts";
import { isOnHold } from "../state/on-hold.ts";
import { isStalled } from "../state/stalled-storage.ts";
import type { ClusterState } from "../state/state.ts";
import { endpointsOf } from "./endpoints.ts";
import type { RoleEndpoint } from "./endpoints.ts";
import { allInterfaces } from "./networks.ts";
import { belongsOn } from "./role-adapters.ts";

/** Which node checks which endpoint of a role as a client would, and what its results mean. Reads only. */

export interface CheckedEndpoint extends RoleEndpoint {
  /** Differs after each move, and after each restart of the address or the server. */
  readonly start: string;
  readonly checker: NodeId;
  /** A second node, which probes only while the checker fails after an earlier success; null = no third node exists. */
  readonly second: NodeId | null;
}

export interface ClientCheckPlan {
  readonly group: GroupRecord;
  readonly owner: NodeId;
  /** The endpoints that should answer now. */
  readonly endpoints: readonly CheckedEndpoint[];
  /** All endpoints of the role, including those that should not answer now. */
  readonly declared: readonly string[];
}

/** The addresses of a role with instances are in the group of its primary. */
export function groupWithAddresses(state: ClusterState, role: GroupRecord): GroupRecord {
  return primaryOf(state, role.id) ?? role;
}

export function clientCheckMode({ properties }: GroupRecord): number {
  return numberPropertyOf(groupProperties, properties, "ClientCheck");
}

/** @returns why nothing of the group is checked now, as a clause */
export function clientCheckPlan(context: StepContext, group: GroupRecord): ClientCheckPlan | string {
  const { state } = context;
  if (clientCheckMode(group) === ClientCheck.off) return "its ClientCheck is off";
  const { owner, movingTo, generation } = context.group(group.id);
  const members = steppedMembers(state).map(({ node }) => node);
  if (owner === null || !members.includes(owner)) return "it has no node";
  const all = endpointsOf(context, group, owner);
  if (typeof all === "string") return all;
  const others = members.filter((node) => node !== owner);
  if (others.length === 0) return "no other node is up";
  if (movingTo !== null) return "it is moving";
  // An administrator may have stopped its program by hand.
  if (isOnHold(state, group)) return "it is on hold";
  const endpoints = all
    .filter(({ holder, server }) => isHealthy(context, holder) && isHealthy(context, server))
    .map((one) => {
      const [checker, second = null] = rankCheckers(context, one.holder, others);
      const start = [generation, ...[one.holder, one.server].map(({ id }) => context.resource(id).lastEffect)].join();
      return { ...one, start, checker: checker!, second };
    });
  if (endpoints.length === 0) return "it is not online, or fails its own health check";
  return { group, owner, endpoints, declared: all.map(({ text }) => text) };
}

/** By the checks of its owner. */
function isHealthy(context: StepContext, { id }: ResourceRecord): boolean {
  const { state, status, pendingEffect } = context.resource(id);
  const isFailing = (status & (ResourceStatus.CheckFailed | ResourceStatus.EmbeddedFailure)) !== 0;
  return state === "Online" && pendingEffect === null && !isFailing && !isStalled(context.state, id);
}

/** Nodes in the subnet come first. A hash spreads the addresses, and keeps most checkers when a node comes or goes. */
function rankCheckers(context: StepContext, holder: ResourceRecord, nodes: readonly NodeId[]): NodeId[] {
  const near = new Set(adaptersFor(context, holder).map(({ node }) => node));
  return nodes
    .map((node) => ({ node, isFar: Number(!near.has(node)), draw: hashText(`${node} ${holder.id}`).low }))
    .sort((left, right) => left.isFar - right.isFar || left.draw - right.draw || left.node - right.node)
    .map(({ node }) => node);
}

/** The adapters of all nodes in the subnet of an address. */
export function adaptersFor(context: StepContext, holder: ResourceRecord): NetworkInterfaceRecord[] {
  const all = context.once("all interfaces", () => allInterfaces(context.state));
  return all.filter((one) => belongsOn(context, holder, one));
}

/**
 * The key under which an earlier success is remembered. It has the endpoint, the owner and the probing node, because a
 * firewall may treat each combination differently.
 */
export function pathOf({ owner }: ClientCheckPlan, { text }: CheckedEndpoint, node: NodeId): string {
  return `${text} ${owner} ${node}`;
}

/** The owners on which any node has reached the endpoint. */
export function ownersReachedOn(state: ClusterState, group: GroupId, endpoint: string): NodeId[] {
  const paths = (state.tables.clientChecks.get(group)?.reached ?? []).map((path) => path.split(" "));
  return paths.flatMap(([text, owner]) => (text === endpoint ? Number(owner) : []));
}

/**
 * Whether the node's probe should succeed: it has before, or the endpoint has worked only on other owners, which
 * suggests that this one was never opened to clients. With ClientCheck=report, such a firewall may be intended.
 */
export function shouldReach(context: StepContext, plan: ClientCheckPlan, one: CheckedEndpoint, node: NodeId): boolean {
  const { state } = context;
  if (state.tables.clientChecks.get(plan.group.id)?.reached.includes(pathOf(plan, one, node)) === true) return true;
  if (clientCheckMode(plan.group) !== ClientCheck.failover) return false;
  const owners = ownersReachedOn(state, plan.group.id, one.text);
  return owners.length > 0 && !owners.includes(plan.owner);
}

/** A node's probe result, unless that node's service or the role has restarted since it was reported. */
export function findingOf(
  context: StepContext,
  { group }: ClientCheckPlan,
  { text, start }: CheckedEndpoint,
  node: NodeId | null,
): ClientFinding | undefined {
  return context.state.tables.clientChecks
    .get(group.id)
    ?.findings.find(
      (one) =>
        one.node === node &&
        one.incarnation === context.node(one.node).incarnation &&
        one.endpoint === text &&
        one.start === start,
    );
}

/** The checker, and the second node while the checker fails at an endpoint that has worked. */
export function probersOf(context: StepContext, plan: ClientCheckPlan, one: CheckedEndpoint): NodeId[] {
  const { checker, second } = one;
  const hasFailed = (findingOf(context, plan, one, checker)?.outcome ?? "open") !== "open";
  if (second === null || !hasFailed) return [checker];
  const hasWorked = [checker, second].some((node) => shouldReach(context, plan, one, node));
  return hasWorked ? [checker, second] : [checker];
}

export type ClientVerdict =
  | { readonly is: "pending" }
  | { readonly is: "reached"; readonly by: NodeId }
  /** "keptOut" = it has never worked. "ownFault" = the network of the checker does not work. */
  | { readonly is: "keptOut" | "ownFault" }
  /** `isConfirmed` = the probing node's own network is ruled out as the cause. */
  | { readonly is: "lost"; readonly by: readonly ClientFinding[]; readonly isConfirmed: boolean };

export function verdictOn(context: StepContext, plan: ClientCheckPlan, one: CheckedEndpoint): ClientVerdict {
  const probers = probersOf(context, plan, one);
  const findings = probers.flatMap((node) => findingOf(context, plan, one, node) ?? []);
  const open = findings.find(({ outcome }) => outcome === "open");
  if (open !== undefined) return { is: "reached", by: open.node };
  if (findings.length < probers.length) return { is: "pending" };
  const known = findings.filter(({ node }) => shouldReach(context, plan, one, node));
  if (known.length === 0) return { is: "keptOut" };
  const by = known.filter((finding) => !hasOwnFault(context, one, finding));
  if (by.length === 0) return { is: "ownFault" };
  return { is: "lost", by, isConfirmed: by.length > 1 || hasSoundNetwork(context, one, by[0]!) };
}

/** Whether the probing node's network works. An answer from a third node is no proof on a link that loses packets. */
function hasSoundNetwork(context: StepContext, { holder }: CheckedEndpoint, finding: ClientFinding): boolean {
  const ids = adaptersFor(context, holder).map(({ id }) => id);
  const reported = context.state.tables.connectivity.get(String(finding.node))?.interfaces ?? [];
  return (
    finding.reachesOthers && !reported.some(({ interface: id, lossy = [] }) => ids.includes(id) && lossy.length > 0)
  );
}

function hasOwnFault(context: StepContext, { holder }: CheckedEndpoint, finding: ClientFinding): boolean {
  if (finding.outcome === "unsent") return true;
  const own = adaptersFor(context, holder).filter(({ node }) => node === finding.node);
  const isBroken = ({ id }: NetworkInterfaceRecord): boolean =>
    ["Failed", "Unreachable"].includes(context.state.tables.interfaceRuntime.get(id)?.state ?? "");
  return !finding.reachesOthers && own.length > 0 && own.every(isBroken);
}
