import { existsSync } from "node:fs";
import { mkdtemp, readdir, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { settingsOf } from "../../model/replicas/postgresql-settings.ts";
import { programsOf } from "../../model/replicas/postgresql.ts";
import { sh } from "../../model/text/quote.ts";
import type { Examining } from "../../monitor/resource-type.ts";
import { wildcardPorts } from "../../platform/listening-ports.ts";
import { runTool } from "../../platform/run.ts";
import { readText } from "../../platform/safe-files.ts";
import { settingLines } from "./configuration.ts";
import type { Matched } from "./configuration.ts";
import { parsePosition } from "./rules/log.ts";

/** Inspects a role's programs and its directory on this node. Nothing here changes anything. */

const TOOL_LIMIT_MS = 10_000;
export const MARK_FILE = "member.json";
/** Beside the data, during an upgrade. It has the new `data` and their mark. */
export const UPGRADE_DIRECTORY = "upgrade";

/** The file beside a member's data. */
export interface Mark {
  /** The DataId of the role. */
  readonly role: string;
  /** Only "whole" data may be started. */
  readonly state: "creating" | "rebuilding" | "whole";
  /** New whenever the data were made or changed from outside. */
  readonly id: string;
  /** PostgreSQL's system identifier. */
  readonly system: string;
}

export type Contents =
  /** @param mark null = the directory is not claimed yet */
  | { readonly kind: "none"; readonly mark: Mark | null }
  | { readonly kind: "whole" | "broken"; readonly mark: Mark }
  /** The role has been upgraded since it had these data. */
  | { readonly kind: "former"; readonly mark: Mark; readonly version: number }
  | { readonly kind: "foreign"; readonly problem: string };

/** From `pg_controldata`. */
export interface Control {
  readonly system: string;
  /** "in production", "shut down", "shut down in recovery" and so on. */
  readonly state: string;
  readonly checkpointTimeline: number;
  /** The timeline that it has replayed; 0 = it is not in recovery. */
  readonly recoveryTimeline: number;
  /** In bytes: its last checkpoint, the start of the replay from that, and how far the replay must come. */
  readonly checkpoint: number;
  readonly redo: number;
  readonly consistentAt: number;
  readonly segmentBytes: number;
  /** The values of the primary whose log it has replayed last. */
  readonly matched: Matched;
}

/** @throws Error if the directory has no control file that these programs can read */
export async function readControl(programs: string, data: string): Promise<Control> {
  const { code, output, errors } = await runTool(join(programs, "pg_controldata"), ["-D", data], TOOL_LIMIT_MS);
  // With a damaged file it exits with 0, and prints values that mean nothing.
  if (code !== 0 || /checksum does not match/.test(output + errors))
    throw new Error(errors || "its control file is damaged");
  const fields = new Map(output.split("\n").map((line) => line.split(/:\s+/) as [string, string]));
  const number = (name: string): number => Number(fields.get(name));
  const position = (name: string): number => parsePosition(fields.get(name) ?? "");
  return {
    system: fields.get("Database system identifier") ?? "",
    state: fields.get("Database cluster state") ?? "",
    checkpointTimeline: number("Latest checkpoint's TimeLineID"),
    recoveryTimeline: Number(/^Min recovery .* timeline: +(\d+)/m.exec(output)?.[1]),
    checkpoint: position("Latest checkpoint location"),
    redo: position("Latest checkpoint's REDO location"),
    consistentAt: parsePosition(/^Minimum recovery .* location: +(\S+)/m.exec(output)?.[1] ?? ""),
    segmentBytes: number("Bytes per WAL segment"),
    matched: {
      max_connections: number("max_connections setting"),
      max_worker_processes: number("max_worker_processes setting"),
      max_wal_senders: number("max_wal_senders setting"),
      max_prepared_transactions: number("max_prepared_xacts setting"),
      max_locks_per_transaction: number("max_locks_per_xact setting"),
    },
  };
}

/** Such as "glibc 2.36"; "" = not known. */
export async function libcVersion(): Promise<string> {
  const answer = await runTool("getconf", ["GNU_LIBC_VERSION"], TOOL_LIMIT_MS).catch(() => null);
  return answer?.code === 0 ? answer.output.trim() : "";
}

/** The text of a file with a name that only servers use. Their directories are often reached through a link. */
export async function readServerFile(directory: string, name: string): Promise<string> {
  return readText(join(await realpath(directory), name));
}

/** Empty if it does not exist. A file system's own folder does not count. */
export async function entriesOf(directory: string): Promise<string[]> {
  const entries = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
    return [];
  });
  return entries.filter((name) => name !== "lost+found");
}

/** @param values private properties of the server */
export async function inspectDirectory(values: PropertyBag): Promise<Contents> {
  const directory = String(values["Directory"]);
  const data = join(directory, "data");
  const foreign = (path: string, what: string): Contents => ({
    kind: "foreign",
    problem: `${path} ${what}. Move it away first: ${sh`mv ${path} ${`${path}.old`}`}`,
  });
  const entries = (await entriesOf(directory)).filter((name) => name !== `${MARK_FILE}.next`);
  if (entries.length === 0) return { kind: "none", mark: null };
  const mark = await readServerFile(directory, MARK_FILE)
    .then((text) => JSON.parse(text) as Mark | null)
    .catch((error: NodeJS.ErrnoException) => (error.code === "EIO" ? Promise.reject(error) : null));
  if (mark === null) return foreign(directory, "has files that Muster did not create");
  if (mark.role !== values["DataId"])
    return foreign(directory, "has the data of another role, which may have been deleted");
  // Only the member can decide whether that upgrade counts.
  if (entries.includes(UPGRADE_DIRECTORY)) return { kind: "broken", mark };
  if (mark.state === "creating" || (await entriesOf(data)).length === 0) return { kind: "none", mark };
  if (mark.state !== "whole") return { kind: "broken", mark };
  const version = (await readServerFile(data, "PG_VERSION").catch(() => "")).trim();
  if (version === "") return foreign(data, "has files, but no database");
  if (version !== String(values["Version"]))
    return Number(version) <= Number(values["UpgradedFrom"] ?? 0) && Number(version) < Number(values["Version"])
      ? { kind: "former", mark, version: Number(version) }
      : foreign(data, `is of PostgreSQL ${Number(version)}`);
  const control = await readControl(programsOf(values), data).catch(() => null);
  if (control === null) return { kind: "broken", mark };
  return control.system === mark.system
    ? { kind: "whole", mark }
    : foreign(data, "has been replaced by another database");
}

/** Has the server check names and values. @returns its complaint, as a clause; null = it has none */
export async function whySettingsFail(programs: string, settings: ReadonlyMap<string, string>): Promise<string | null> {
  if (settings.size === 0) return null;
  const directory = await mkdtemp(join(tmpdir(), "muster-postgresql-"));
  try {
    await writeFile(join(directory, "postgresql.conf"), settingLines(settings));
    // Otherwise its first complaint is that this file is missing.
    await writeFile(join(directory, "postgresql.auto.conf"), "");
    const { code, errors } = await runTool(join(programs, "postgres"), ["-C", "port", "-D", directory], TOOL_LIMIT_MS);
    if (code !== 0) return /LOG: +(.*?)( in file "| \d{4}-\d\d-\d\d |$)/.exec(errors)?.[1] ?? errors;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  return whyLibrariesAreMissing(programs, settings);
}

/** The server checks them only when it starts. */
async function whyLibrariesAreMissing(programs: string, settings: ReadonlyMap<string, string>): Promise<string | null> {
  const listed = (settings.get("shared_preload_libraries") ?? "").split(",");
  const names = listed
    .map((name) => name.replaceAll(/["\s]|\$libdir\/|\.so$/g, ""))
    .filter((name) => /^[\w-]+$/.test(name));
  if (names.length === 0 || settings.has("dynamic_library_path")) return null;
  const libraries = join(dirname(programs), "lib");
  const present = (await Promise.all([libraries, join(libraries, "postgresql")].map(entriesOf))).flat();
  const missing = names.find((name) => !present.includes(`${name}.so`));
  // Without the library that every installation has, they are kept somewhere else.
  return missing === undefined || !present.includes("plpgsql.so") ? null : `the library ${missing} is not installed`;
}

function notInstalled(programs: string, version: number): string {
  return `PostgreSQL ${version} is not installed in ${programs}. On Debian: ${sh`apt install postgresql-${version}`}`;
}

/** The major version of the programs in a directory; null = it has none. */
async function versionOfPrograms(programs: string): Promise<number | null> {
  if (!existsSync(join(programs, "postgres"))) return null;
  const { output } = await runTool(join(programs, "postgres"), ["--version"], TOOL_LIMIT_MS);
  return Number(/\) (\d+)/.exec(output)?.[1]);
}

/** As a clause; null = the directory has this version. */
export async function whyNoPrograms(programs: string, version: number): Promise<string | null> {
  const installed = await versionOfPrograms(programs);
  if (installed === null) return notInstalled(programs, version);
  return installed === version ? null : `${programs} has PostgreSQL ${installed}, and the role needs ${version}`;
}

/** Why this node cannot be a member, as a clause; null = it can. */
export async function whyNoMember(values: PropertyBag, place: Examining): Promise<string | null> {
  const programs = programsOf(values);
  const version = Number(values["Version"]);
  const port = Number(values["Port"]);
  const { probe } = place;
  if ((await probe.whyNoProgram(join(programs, "postgres"), "/", undefined)) !== null)
    return notInstalled(programs, version);
  // To start the program takes longer than all other checks, and most roles have the same one.
  const other = await probe.once(`PostgreSQL ${version} in ${programs}`, () => whyNoPrograms(programs, version));
  if (other !== null) return other;
  const stranger = await probe.whyNoUser(String(values["User"]));
  if (stranger !== null) return stranger;
  if (place.isPrepared !== true && (await probe.once("ports", wildcardPorts)).has(port))
    return `another process listens on port ${port} at all addresses. To find it: ss -ltnp sport = :${port}`;
  // A member that runs watches its own directory, and may be changing it.
  const contents = place.isReadinessCheck && place.mayRunHere ? null : await inspectDirectory(values);
  if (contents?.kind === "foreign") return contents.problem;
  const settings = values["Settings"] as readonly string[];
  const refusal = await probe.once(JSON.stringify([programs, settings]), () =>
    whySettingsFail(programs, settingsOf(settings)),
  );
  return refusal === null ? null : `Settings: ${refusal}`;
}
