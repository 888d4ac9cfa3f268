import { MusterError } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { parseAddress } from "../../model/networks/addresses.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { ADDRESS_REFERENCE, PORT, PORT_REFERENCE } from "../../model/properties/references.ts";
import { readersOf } from "../../model/resource-readers.ts";
import { builtInResourceTypes, clientAddressOf } from "../../model/resource-types.ts";
import { ENDPOINTS_MAX, endpointText } from "../../model/status/client-checks.ts";
import type { Endpoint } from "../../model/status/client-checks.ts";
import type { StepContext } from "../context/context.ts";
import { allProviders } from "../state/dependency.ts";
import { instancesOf, isOfPrimary, roleOf } from "../state/instances.ts";
import { sourceOf } from "../state/replicas.ts";
import { asRunning } from "../state/started-values.ts";

/** The TCP endpoints at which clients reach a role. They follow from what its resources declare anyway. */

export interface RoleEndpoint extends Endpoint {
  /** As `endpointText` writes it. */
  readonly text: string;
  /** The resource of the address. */
  readonly holder: ResourceRecord;
  /** The resource that listens. For a primary or a read address, it is in another group on the same node. */
  readonly server: ResourceRecord;
}

const SCHEME_PORTS: Readonly<Record<string, number>> = { http: 80, https: 443 };
/** Scheme, host and port. The host and the port may be references, which `URL` would refuse. */
const URL_START = /^(\w+):\/\/(?:[^/@]*@)?(?:\[([^\]]+)\]|([^/:?#]+))(?::([^/?#]+))?/;

/**
 * The addresses and ports at which a role serves clients, from the values that are in force on its owner.
 *
 * @returns the endpoints, or a clause that explains why there are none
 */
export function endpointsOf(context: StepContext, group: GroupRecord, owner: NodeId): RoleEndpoint[] | string {
  const { state } = context;
  const all = context.resourcesOf(group.id).flatMap((holder) => {
    const address =
      holder.privateProperties["Address"] === undefined ? null : clientAddressOf(asRunning(state, holder));
    return address === null ? [] : [{ holder, address }];
  });
  if (all.length === 0) return "it has no address";
  const addresses = all.filter(({ address }) => isRoutable(address));
  if (addresses.length === 0) return "other nodes cannot connect to a loopback or link-local address";
  const found = new Map<string, RoleEndpoint>();
  for (const server of serversOf(context, group, owner)) {
    const running = asRunning(state, server);
    for (const { holder, address } of addresses)
      for (const port of validPortsOf(running, address)) {
        const text = endpointText({ address, port });
        if (!found.has(text) && (all.length === 1 || mayListenAt(context, server, holder)))
          found.set(text, { address, port, text, holder, server });
      }
  }
  return found.size === 0 ? "none of its resources declares a TCP port" : [...found.values()].slice(0, ENDPOINTS_MAX);
}

function isRoutable(address: string): boolean {
  const range = parseAddress(address)?.range();
  return range !== undefined && range !== "loopback" && range !== "linkLocal";
}

/** The address of a primary, and a read address, lead to the instance on the same node. */
function serversOf(context: StepContext, group: GroupRecord, owner: NodeId): ResourceRecord[] {
  const role = isOfPrimary(group) ? roleOf(group) : sourceOf(context.state, group)?.role.id;
  const instances = role === undefined ? [] : instancesOf(context.state, role);
  return [group.id, ...instances.filter((id) => context.group(id).owner === owner)].flatMap((id) =>
    context.resourcesOf(id),
  );
}

/** A server that depends on no address may listen at any. */
function mayListenAt({ state }: StepContext, server: ResourceRecord, holder: ResourceRecord): boolean {
  const own = allProviders(state, server).filter((one) => clientAddressOf(one) !== null);
  return own.length === 0 || own.some(({ id }) => id === holder.id);
}

/** The start of a resource reports its wrong values. They must not fail a step. */
function validPortsOf(resource: ResourceRecord, address: string): number[] {
  try {
    return portsOf(resource, address).filter((port) => Number.isInteger(port) && port >= 1 && port <= 65_535);
  } catch (error) {
    if (error instanceof MusterError) return [];
    throw error;
  }
}

function portsOf({ type, privateProperties: values }: ResourceRecord, address: string): number[] {
  const { clientPorts } = readersOf(type);
  if (clientPorts !== undefined) return clientPorts(values);
  const declared = builtInResourceTypes.find(({ name }) => name === type)?.privateProperties;
  const own = Number(values[PORT] ?? declared?.find(({ name }) => name === PORT)?.default);
  const [, scheme = "", six, host = six, written] = URL_START.exec(String(values["HealthCheckUrl"] ?? "")) ?? [];
  const checked = written === PORT_REFERENCE ? own : Number(written ?? SCHEME_PORTS[scheme]);
  if (scheme === "udp") return checked === own ? [] : [own];
  return host === ADDRESS_REFERENCE || host === address ? [own, checked] : [own];
}
