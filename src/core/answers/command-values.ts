import type { Declaration } from "../../model/commands/declaration.ts";
import { commands } from "../../model/commands/index.ts";
import type { Command } from "../../model/commands/index.ts";
import { readBag } from "../../model/commands/property-syntax.ts";
import { bagsOf, typedLine } from "../../model/commands/syntax.ts";
import { commonProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { builtInDurations } from "../../model/resource-types.ts";
import { typeNamed } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { withoutSecrets } from "./kept-properties.ts";

/** The values of a command between the form that people use ("30s", "high") and the form that is stored. */

/** The private properties of a type; only its durations if the cluster does not know it yet. */
export function privateTableOf(state: ClusterState, type: unknown): PropertyTable {
  return (typeof type === "string" ? typeNamed(state, type) : undefined)?.privateProperties ?? builtInDurations;
}

function privateTableFor(state: ClusterState, command: Command): PropertyTable {
  if (command.verb === "resource.create") return privateTableOf(state, command.type);
  if (command.verb !== "resource.set") return [];
  const name = String(command.resource);
  return privateTableOf(state, state.tables.resources.get(state.resourceIdNamed(name) ?? name)?.type);
}

/** The command with its values as they are stored. @throws MusterError as {@link readBag} */
export function withStoredValues(state: ClusterState, command: Command): Command {
  if (!Object.hasOwn(commands, command.verb)) return command;
  const given = command as unknown as Readonly<Record<string, unknown>>;
  const bags = bagsOf(commands[command.verb] as Declaration).flatMap(([name, owner]) => {
    const bag = given[name];
    if (typeof bag !== "object" || bag === null || Array.isArray(bag)) return [];
    const table = owner === "private" ? privateTableFor(state, command) : commonProperties[owner];
    return [[name, readBag(table, bag as PropertyBag)]];
  });
  return { ...command, ...Object.fromEntries(bags) } as Command;
}

/** The command as it is typed, without its secrets. @returns null if it has no form on the command line */
export function shownLine(state: ClusterState, command: Command, isRefused = false): string | null {
  return typedLine(withoutSecrets(state, command, isRefused), privateTableFor(state, command));
}
