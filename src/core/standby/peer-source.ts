import type { PropertyBag } from "../../model/properties/definition.ts";
import { MEMBERS_MAX } from "../../model/replicas/members.ts";
import { POSTGRESQL_PORT } from "../../model/replicas/postgresql.ts";
import type { Peer } from "../../model/standby/pairing.ts";
import { PEER_SOURCE } from "../state/pairing.ts";

/**
 * The property Source of a role that follows the other site.
 *
 * @param members the nodes that have copies there; absent = they are not known yet
 */
export function sourceAt({ nodes, link }: Peer, values: PropertyBag, members?: readonly string[]): string {
  const port = Number(values["Port"] ?? POSTGRESQL_PORT);
  const named = nodes.filter(({ name }) => members?.includes(name));
  const hosts = (named.length > 0 ? named : nodes).flatMap(({ addresses }) => addresses[link] ?? addresses[0] ?? []);
  const servers = hosts.slice(0, MEMBERS_MAX).map((host) => (host.includes(":") ? `[${host}]` : host) + `:${port}`);
  return PEER_SOURCE + servers.join(",");
}
