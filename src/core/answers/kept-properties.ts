import type { Command, CommandOf } from "../../model/commands/index.ts";
import { hideAllTexts, mapTextsOf } from "../../model/commands/secrets.ts";
import { clusterProperties, missingProperties, nodeProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { withWholeLists } from "../../model/properties/lists.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { HIDDEN, hideGiven, isSealed, mapTexts, withPlainMark } from "../../model/secrets.ts";
import type { ChangeText } from "../../model/secrets.ts";
import { findNode, findResource, findType, mergeProperties } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { hasUnsortedValues, mapHooks, secretTableOf } from "../state/unsorted-values.ts";

export interface KeptProperties {
  /** Describes the properties that a command sets and that may hold secrets. */
  readonly table: PropertyTable;
  /** The stored values, with secrets encrypted. */
  readonly kept: PropertyBag;
}

const NONE: KeptProperties = { table: [], kept: {} };

/** The properties with possible secrets that a command would change; none if its object does not exist. */
export function keptProperties(state: ClusterState, command: Command): KeptProperties {
  try {
    switch (command.verb) {
      case "cluster.set":
        return { table: clusterProperties, kept: state.tables.cluster.get(ONLY)!.properties };
      case "resource.create":
        return { table: secretTableOf(findType(state, command.type)), kept: {} };
      case "resource.set": {
        const { type, privateProperties } = findResource(state, command.resource);
        return { table: secretTableOf(findType(state, type)), kept: privateProperties };
      }
      case "node.set":
        return { table: nodeProperties, kept: findNode(state, command.node).properties };
      case "quorum.set": {
        const { witness } = state.tables.cluster.get(ONLY)!;
        const isSame = witness?.kind === command.witness?.kind;
        return witness == null || !isSame ? NONE : { table: witnessProperties[witness.kind], kept: witness.properties };
      }
      default:
        return NONE;
    }
  } catch {
    return NONE;
  }
}

/** The stored texts that a command may replace, by the names of their places. */
export function storedTexts(state: ClusterState, command: Command): Map<string, string> {
  const { table, kept } = keptProperties(state, command);
  const texts = new Map<string, string>();
  const note: ChangeText = (text, { name }) => (texts.set(name, text), text);
  mapTexts(table, kept, note);
  const job = command.verb === "backupjob.set" ? state.tables.backupJobs.get(command.job) : undefined;
  if (job !== undefined) mapHooks(job, note);
  return texts;
}

/** What a cluster file has in clear text is no secret. A value that is stored as one stays so, unless it is marked. */
export function asGivenInFile<One extends Command>(state: ClusterState, command: One): One {
  if (hasUnsortedValues(state)) return command;
  const stored = storedTexts(state, command);
  return mapTextsOf(command, keptProperties(state, command).table, (text, place) =>
    isSealed(stored.get(place.name) ?? "") ? text : withPlainMark(text, place),
  );
}

/** The command as it may be shown or recorded. One that is refused, or names an unknown type, loses all text values. */
export function withoutSecrets(state: ClusterState, command: Command, isRefused = false): Command {
  if (command.verb === "realm.create" || command.verb === "realm.set") {
    // A file that was given as the authority may have a private key, and a URL that is refused a password.
    const { authority, url } = command;
    const hidden = { ...(authority && { authority: HIDDEN }), ...(String(url).includes("@") && { url: HIDDEN }) };
    return { ...mapTextsOf(command, [], hideGiven), ...hidden };
  }
  const { table } = keptProperties(state, command);
  const isUnknown = table.length === 0 && (command.verb === "resource.create" || command.verb === "resource.set");
  return isRefused || isUnknown ? hideAllTexts(command) : mapTextsOf(command, table, hideGiven);
}

/** The private properties that a resource has after the command. @throws MusterError as {@link withWholeLists} */
export function valuesAfter(state: ClusterState, command: CommandOf<"resource.create" | "resource.set">): PropertyBag {
  const { table, kept } = keptProperties(state, command);
  return { ...kept, ...withWholeLists(table, kept, command.privateProperties ?? {}) };
}

/** Whether a command leaves its resource incomplete. Its type can judge the values only when it has all of them. */
export function staysIncomplete(state: ClusterState, command: CommandOf<"resource.create" | "resource.set">): boolean {
  try {
    const mayLack =
      command.verb === "resource.create" ? command.incomplete : findResource(state, command.resource).isIncomplete;
    if (mayLack !== true) return false;
    const { table, kept } = keptProperties(state, command);
    const values = mergeProperties(table, kept, command.privateProperties, "privateProperties", "a resource");
    return missingProperties(table, values).length > 0;
  } catch {
    // The core refuses the command.
    return false;
  }
}
