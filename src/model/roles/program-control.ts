import { parseCommandLine } from "../parsing/command-line.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { SERVICE_NAME } from "../properties/generic-service.ts";
import { connectionString, socketOf } from "../replicas/postgresql-sessions.ts";
import { serviceTemplateOf } from "./service-templates.ts";

/**
 * How the configuration of a running program is tested and reloaded. What Muster knows of a server follows from its
 * resource, so roles of earlier releases have it too.
 */

export interface ConfigurationTest {
  readonly command: readonly string[];
  /** The test fails if it prints such a line, whatever its exit code is. Absent = the exit code decides. */
  readonly finding?: RegExp;
}

export type Reload = { readonly signal: string } | { readonly unit: string };

/** The request to the owner of a resource. */
export interface ProgramOrder {
  readonly resource: string;
  /** "unapplied" asks which settings need a restart. */
  readonly action: "test" | "reload" | "unapplied";
}

const GENERIC_APPLICATION = "Generic Application";
const GENERIC_SERVICE = "Generic Service";

const HBA_ERRORS =
  "select 'pg_hba.conf, line ' || line_number || ': ' || error from pg_hba_file_rules where error is not null";

/** @param values private properties with resolved references @returns none for a resource of another type */
export function configurationTestsOf(type: string, values: PropertyBag): ConfigurationTest[] {
  if (type !== GENERIC_APPLICATION && type !== GENERIC_SERVICE) return [];
  const line = String(values["ConfigTestCommand"] ?? "");
  if (line !== "") return [{ command: parseCommandLine(line, "ConfigTestCommand") }];
  if (type === GENERIC_SERVICE) {
    const command = serviceTemplateOf(String(values[SERVICE_NAME]))?.configurationTest;
    // Added arguments may name other configuration files.
    return command === undefined || (values["StartupParameters"] ?? "") !== "" ? [] : [{ command }];
  }
  const server = values["DatabaseServer"] ?? "none";
  if (server === "none") return [];
  const [program = "", ...args] = parseCommandLine(String(values["CommandLine"]));
  // Behind a wrapper, the added options could start a second server.
  if (server === "mariadb" && program.endsWith("mariadbd")) {
    // The test must not open the files of the running server. After some errors mariadbd exits with 0
    // (findings/mariadb-option-check.sh).
    const command = [program, ...args, "--help", "--verbose", "--datadir=/nonexistent"];
    return [{ command, finding: /\[ERROR\]/ }];
  }
  if (server !== "postgresql" || !program.endsWith("postgres")) return [];
  return [
    // As the first option, -C prints one setting and exits. That reads postgresql.conf, but not pg_hba.conf.
    {
      command: [program, "-C", "data_directory", ...args],
      finding: /contains errors|invalid |unrecognized|syntax error/,
    },
    {
      command: psql(values, HBA_ERRORS),
      finding: /^pg_hba/,
    },
  ];
}

/** A command that prints the changed settings which a reload does not apply; null = that is not known. */
export function unappliedSettingsOf(values: PropertyBag): string[] | null {
  const query = "select distinct name from pg_file_settings where error is not null";
  return values["DatabaseServer"] === "postgresql" ? psql(values, query) : null;
}

function psql(values: PropertyBag, query: string): string[] {
  const [program = ""] = parseCommandLine(String(values["CommandLine"]));
  const client = program.endsWith("postgres") ? program.replace(/postgres$/, "psql") : "psql";
  return [client, "-XAtw", "-c", query, connectionString(socketOf(GENERIC_APPLICATION, values), null)];
}

/** @returns null if the resource cannot reload */
export function reloadOf(type: string, values: PropertyBag): Reload | null {
  if (type === GENERIC_SERVICE) return { unit: String(values[SERVICE_NAME]) };
  if (type !== GENERIC_APPLICATION) return null;
  const signal = String(values["ReloadSignal"] ?? "none");
  if (signal !== "none") return { signal };
  // MariaDB reads its option files only when it starts.
  return values["DatabaseServer"] === "postgresql" ? { signal: "SIGHUP" } : null;
}
