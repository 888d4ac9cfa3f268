import type { RoleDocument } from "../../model/cluster-document.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { described } from "./replacements.ts";
import { databaseServerOf } from "./sources.ts";

/**
 * The copy of a database must not act for its original: it would write its own history into the archive, and take the
 * changes of a publisher's slot. The restore also adds these settings to the files of a database on a disk.
 */

export const NO_SUBSCRIPTIONS = "max_logical_replication_workers=0";

/** The property Settings for the copy of a replicated database. */
export function settingsOfCopy(settings: readonly string[]): string[] {
  return [...settings.filter((line) => !isIsolatedSetting(line)), NO_SUBSCRIPTIONS];
}

export function isIsolatedSetting(line: string): boolean {
  return /^\s*(archive_|max_logical_replication_workers\b)/i.test(line);
}

/** The properties for the copy of a database on a disk. Its command line takes precedence over its files. */
export function withIsolatedCommand(values: PropertyBag): PropertyBag {
  if (values["CommandLine"] === undefined) return values;
  const CommandLine = String(values["CommandLine"])
    .replaceAll(/(archive[_-]mode=)\w+/gi, "$1off")
    .replaceAll(/(max[_-]logical[_-]replication[_-]workers=)\d+/gi, (_all, name: string) => `${name}0`);
  return { ...values, CommandLine };
}

/** Sentences for the user who restores another role's data to this one. */
export function notesOnCopy({ resources = {} }: RoleDocument): string[] {
  return Object.values(resources).flatMap((resource) => {
    const server = databaseServerOf(described(resource));
    if (server === null) return [];
    if (server === "mariadb") return "The copy does not start its replication: its my.cnf has skip-slave-start.";
    return "The subscriptions of the copy are disabled and have no slots. It does not use the original's archive.";
  });
}
