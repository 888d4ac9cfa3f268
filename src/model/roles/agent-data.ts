import type { ResourceTypeRecord } from "../objects.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { LOCAL_DATA, localDataProperty } from "../properties/generic-service.ts";
import { wholeTypeName } from "./agents.ts";

/** Where the servers of OCF agents keep their data. */

/** The usual directory, and the parameter that names another. Redis has that only in its configuration file. */
const DATA: Readonly<Record<string, { readonly usual: string; readonly parameter?: string }>> = {
  "ocf:heartbeat:redis": { usual: "/var/lib/redis" },
  "ocf:heartbeat:pgsql": { usual: "/var/lib/pgsql/data", parameter: "pgdata" },
  "ocf:heartbeat:mysql": { usual: "/var/lib/mysql", parameter: "datadir" },
};

/** The type of an agent with data gets the property with which an administrator states that they need no disk. */
export function withDataChoice(type: ResourceTypeRecord): ResourceTypeRecord {
  const lacksIt = Object.hasOwn(DATA, type.name) && !type.privateProperties.some(({ name }) => name === LOCAL_DATA);
  return lacksIt ? { ...type, privateProperties: [...type.privateProperties, localDataProperty] } : type;
}

/** @returns undefined = it is no agent of whose data Muster knows */
export function agentDirectoryOf(type: string, values: PropertyBag): string | undefined {
  const name = wholeTypeName(type);
  if (!Object.hasOwn(DATA, name)) return undefined;
  const { usual, parameter = "" } = DATA[name]!;
  return String(values[parameter] || usual);
}
