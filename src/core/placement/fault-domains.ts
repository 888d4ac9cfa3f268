import { MusterError } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { FaultDomainRecord, NodeRecord } from "../../model/objects.ts";
import { FaultDomainType } from "../../model/states.ts";
import type { StepContext } from "../context/context.ts";
import { foldName } from "../state/order.ts";
import { requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";

/** The location of nodes: sites, racks, chassis (Windows: fault domains). */

/** From the node's own domain outwards; bounded, because each level appears once. */
export function domainsOf(state: ClusterState, node: NodeId): FaultDomainRecord[] {
  const path: FaultDomainRecord[] = [];
  let id: string | null = state.tables.nodes.get(String(node))?.faultDomain ?? null;
  while (id !== null) {
    const domain: FaultDomainRecord | undefined = state.tables.faultDomains.get(id);
    if (domain === undefined) break;
    path.push(domain);
    id = domain.parent;
  }
  return path;
}

/** "Site:A", "Rack:B": the outermost first (Windows: fault domains "node property FaultDomain"). */
export function pathOf(state: ClusterState, node: NodeId): string[] {
  return domainsOf(state, node)
    .reverse()
    .map((domain) => `${domain.type}:${domain.name}`);
}

export function siteOf(context: StepContext, node: NodeId): FaultDomainRecord | null {
  return placesOf(context).sites.get(node) ?? null;
}

/** Whether the node is in the site with that name. */
export function standsInSite(context: StepContext, node: NodeId, site: string): boolean {
  const own = siteOf(context, node);
  return own !== null && foldName(own.name) === foldName(site);
}

/**
 * The fault domain of a node, for rules that speak of "the fault domain": the one of the highest level at which the
 * nodes of this cluster differ. With two sites that is the site; with one site and four racks the rack; without domains
 * every node is one of its own, as the lowest level (Windows: fault domains).
 */
export function faultDomainOf(context: StepContext, node: NodeId): string {
  return placesOf(context).domains.get(node) ?? `node ${node}`;
}

/** The display name of the result of {@link faultDomainOf}. */
export function faultDomainName(context: StepContext, node: NodeId): string {
  const key = faultDomainOf(context, node);
  const domain = context.state.tables.faultDomains.get(key);
  return domain === undefined ? context.nodeName(node) : `${domain.type} '${domain.name}'`;
}

interface Places {
  readonly sites: ReadonlyMap<NodeId, FaultDomainRecord>;
  readonly domains: ReadonlyMap<NodeId, string>;
}

function placesOf(context: StepContext): Places {
  return context.once("fault domains", () => {
    const { state } = context;
    const sites = new Map<NodeId, FaultDomainRecord>();
    const domains = new Map<NodeId, string>();
    if (state.tables.faultDomains.size === 0) return { sites, domains };
    const paths = state.nodeIds().map((node) => ({ node, path: domainsOf(state, node) }));
    for (const { node, path } of paths) {
      const site = path.find((domain) => domain.type === "Site");
      if (site !== undefined) sites.set(node, site);
    }
    for (const type of Object.keys(FaultDomainType)) {
      const own = paths.map(({ node, path }) => ({ node, id: path.find((domain) => domain.type === type)?.id }));
      // A node outside of every domain of the level is separate from those inside.
      const apart = new Set(own.map(({ node, id }) => id ?? `node ${node}`));
      if (apart.size < 2 || own.every(({ id }) => id === undefined)) continue;
      for (const { node, id } of own) if (id !== undefined) domains.set(node, id);
      break;
    }
    return { sites, domains };
  });
}

export function findFaultDomain(state: ClusterState, name: unknown, field = "domain"): FaultDomainRecord {
  const text = requireText(name, field);
  const found = named(state, text) ?? state.tables.faultDomains.get(text);
  if (found === undefined) throw new MusterError("MUSTER_FAULT_DOMAIN_NOT_FOUND", { field, name: text });
  return found;
}

/** Names of the domains and nodes that are directly in it. */
export function insideOf(state: ClusterState, domain: FaultDomainRecord): string[] {
  const domains = state.tables.faultDomains.keys().map((id) => state.tables.faultDomains.get(id) as FaultDomainRecord);
  const nodes = state.nodeIds().map((id) => state.tables.nodes.get(String(id)) as NodeRecord);
  return [
    ...domains.filter((other) => other.parent === domain.id),
    ...nodes.filter((node) => node.faultDomain === domain.id),
  ].map((one) => one.name);
}

export function named(state: ClusterState, name: string): FaultDomainRecord | undefined {
  const folded = foldName(name);
  for (const id of state.tables.faultDomains.keys()) {
    const domain = state.tables.faultDomains.get(id);
    if (domain !== undefined && foldName(domain.name) === folded) return domain;
  }
  return undefined;
}
