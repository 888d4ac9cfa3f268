import { invalid } from "../errors.ts";
import type { PropertyBag, PropertyValue } from "./definition.ts";

/** Values that refer to the address, port and data of a resource, so that a change leaves no stale copy. */

export const ADDRESS_REFERENCE = "%ADDRESS%";
export const PORT_REFERENCE = "%PORT%";
/** The private property that {@link PORT_REFERENCE} stands for. */
export const PORT = "Port";
export const DATA_REFERENCE = "%DATA%";
/** The private property that {@link DATA_REFERENCE} stands for. */
export const DATA_DIRECTORY = "DataDirectory";

const LOOPBACK = "127.0.0.1";
const MAY_REFER: readonly string[] = [
  "HealthCheckUrl",
  "HealthCheckCommand",
  "CommandLine",
  "StopCommand",
  "ConfigTestCommand",
];

/**
 * The values as a resource runs with them. A Generic Application also gets MUSTER_ADDRESS and PORT, unless its
 * Environment has them.
 *
 * @param address of the address resource that it depends on; null = there is none, and the loopback address is used
 * @throws MusterError MUSTER_INVALID_ARGUMENT if a value refers to a property that is not set
 */
export function resolveReferences(type: string, values: PropertyBag, address: string | null = null): PropertyBag {
  const port = Number(values[PORT] ?? 0);
  const data = String(values[DATA_DIRECTORY] ?? "");
  const resolve = (name: string, value: PropertyValue): PropertyValue => {
    if (typeof value !== "string" || !MAY_REFER.includes(name)) return value;
    if (port === 0 && value.includes(PORT_REFERENCE))
      throw invalid(name, `it refers to ${PORT_REFERENCE}, but ${PORT} is not set`);
    if (data === "" && value.includes(DATA_REFERENCE))
      throw invalid(name, `it refers to ${DATA_REFERENCE}, but ${DATA_DIRECTORY} is not set`);
    const host = address?.includes(":") === true && name.endsWith("Url") ? `[${address}]` : (address ?? LOOPBACK);
    return value
      .replaceAll(ADDRESS_REFERENCE, host)
      .replaceAll(PORT_REFERENCE, String(port))
      .replaceAll(DATA_REFERENCE, () => data);
  };
  const resolved = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, resolve(name, value)]));
  if (type !== "Generic Application") return resolved;
  const variables = [
    ...(address === null ? [] : [`MUSTER_ADDRESS=${address}`]),
    ...(port === 0 ? [] : [`PORT=${port}`]),
  ];
  // Of two variables with one name, the later one counts.
  return { ...resolved, Environment: [...variables, ...((values["Environment"] ?? []) as readonly string[])] };
}
