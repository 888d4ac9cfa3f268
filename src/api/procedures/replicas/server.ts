import { asRunning, databaseOf, databaseServerOf, describeRole, idOfInstance } from "../../../core/index.ts";
import type { ClusterState } from "../../../core/index.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import type { LocalServer } from "../../../model/replicas/postgresql-orders.ts";
import { socketOf } from "../../../model/replicas/postgresql-sessions.ts";
import { clientAddressOf } from "../../../model/resource-types.ts";
import { muster } from "../../../model/text/quote.ts";

/** The PostgreSQL server of a role, replicated or on a cluster disk. */
export interface RoleServer {
  /** The name of the role. */
  readonly name: string;
  readonly resource: ResourceRecord;
  readonly isReplicated: boolean;
  /** The node that accepts writes; null = none does now. */
  readonly node: string | null;
  readonly address: string | null;
  /** The server's settings, with the values that it currently runs with. */
  readonly local: LocalServer;
}

/** @throws MusterError if the role has none */
export function serverOfRole(state: ClusterState, group: string): RoleServer {
  const { resources, resourceRuntime, groupRuntime, nodes } = state.tables;
  const { id, name } = describeRole(state, group);
  const resourcesOf = (one: string): ResourceRecord[] => state.resourceIdsOf(one).map((key) => resources.get(key)!);
  const resource = resourcesOf(id).find((one) => databaseServerOf(one) === "postgresql");
  if (resource === undefined) throw invalid("group", `role '${name}' runs no PostgreSQL`);
  const running = asRunning(state, resource);
  const { user, programs, directory: data, isReplicated } = databaseOf(running);
  const serving = isReplicated ? idOfInstance(id, 0) : id;
  const needed = isReplicated ? resourcesOf(serving) : [resource];
  const isOnline = needed.every((one) => resourceRuntime.get(one.id)?.state === "Online");
  const node = (isOnline && nodes.get(String(groupRuntime.get(serving)?.owner))?.name) || null;
  const [address = null] = resourcesOf(serving).flatMap((one) => clientAddressOf(asRunning(state, one)) ?? []);
  const socket = socketOf(running.type, running.privateProperties);
  return { name, resource, isReplicated, node, address, local: { user, programs, data, socket } };
}

/** @returns the node that accepts writes @throws MusterError if none does */
export function requireServing({ name, node }: RoleServer): string {
  if (node === null) throw notNow(`The database of role '${name}' is not online.`, muster`why ${name}`);
  return node;
}
