import type { ResourceTypeRecord } from "../objects.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { LOCAL_DATA } from "../properties/generic-service.ts";
import { isAtOrBelow } from "../storage/places.ts";
import { isOnVolume } from "../storage/volumes.ts";
import { wholeTypeName } from "./agents.ts";

/** Where the servers of OCF agents keep their data, and whether those follow the role. */

/** The usual directory, and the parameter that names another. Redis has that only in its configuration file. */
const DATA: Readonly<Record<string, { readonly usual: string; readonly parameter?: string }>> = {
  "ocf:heartbeat:redis": { usual: "/var/lib/redis" },
  "ocf:heartbeat:pgsql": { usual: "/var/lib/pgsql/data", parameter: "pgdata" },
  "ocf:heartbeat:mysql": { usual: "/var/lib/mysql", parameter: "datadir" },
};

const LOCAL_DATA_PROPERTY = {
  name: LOCAL_DATA,
  type: "number",
  default: 0,
  minimum: 0,
  maximum: 1,
  onChange: "live",
  description: "1 = its data need no disk of the role: they are shared in another way, or each node has its own.",
} as const;

/** The type of an agent with data gets the property with which an administrator states that they need no disk. */
export function withDataChoice(type: ResourceTypeRecord): ResourceTypeRecord {
  const lacksIt = Object.hasOwn(DATA, type.name) && !type.privateProperties.some(({ name }) => name === LOCAL_DATA);
  return lacksIt ? { ...type, privateProperties: [...type.privateProperties, LOCAL_DATA_PROPERTY] } : type;
}

/**
 * The directory of an agent's server that would stay on each node, although no administrator has chosen that.
 *
 * @param mountPoints of the role's disks
 */
export function localAgentDataOf(type: string, values: PropertyBag, mountPoints: readonly string[]): string[] {
  const name = wholeTypeName(type);
  if (!Object.hasOwn(DATA, name) || values[LOCAL_DATA] === 1) return [];
  const { usual, parameter = "" } = DATA[name]!;
  const path = String(values[parameter] || usual);
  return isOnVolume(path) || mountPoints.some((one) => isAtOrBelow(path, one)) ? [] : [path];
}
