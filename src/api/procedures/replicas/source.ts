import type { OldServer } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { SOURCE, SOURCE_PASSWORD } from "../../../model/replicas/members.ts";
import { sortSettings } from "../../../model/replicas/postgresql-settings.ts";
import { grantsFor, readSource } from "../../../model/replicas/postgresql-source.ts";
import type { SourceFacts } from "../../../model/replicas/postgresql-source.ts";
import { TABLESPACE_REMEDY } from "../../../model/replicas/postgresql-tablespaces.ts";
import { POSTGRESQL_PORT, POSTGRESQL_VERSION_MIN, programsOf } from "../../../model/replicas/postgresql.ts";
import { sh } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";

/** Compares a running PostgreSQL with the role that is to take its place. */

/** A follower would write to the archive that the source still fills. */
const ARCHIVING = ["archive_mode", "archive_command", "archive_library"];
const LOGIN_ADVICE =
  "Each server must admit its user from every node, for the database and for replication. " +
  "If the servers have no TLS, add ?sslmode=disable to the URL.";

/** @throws MusterError if it cannot be read, or cannot be followed */
export async function readFacts(work: Work, source: string, password: string, field: string): Promise<SourceFacts> {
  const { result: facts, problem } = await work.on(work.here, "postgresql.inspectSource", { source, password });
  if (problem !== undefined) throw new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem, next: LOGIN_ADVICE });
  if (facts.version < POSTGRESQL_VERSION_MIN)
    throw invalid(
      field,
      `it is of PostgreSQL ${facts.version}. Upgrade it to ${POSTGRESQL_VERSION_MIN} or later first`,
    );
  if (facts.hasTablespaces) throw invalid(field, `it has tablespaces. ${TABLESPACE_REMEDY}`);
  if (!facts.databases.includes("postgres")) throw invalid(field, "it lacks the database postgres. Create that first");
  return facts;
}

/** The settings that a role takes from the source, and sentences about the others. */
export function settingsFrom({ settings }: SourceFacts): ReturnType<typeof sortSettings> {
  const { kept, warnings } = sortSettings(new Map(settings.filter(([name]) => !ARCHIVING.includes(name))));
  const archives = !["off", undefined].includes(new Map(settings).get("archive_mode"));
  const archiving = "The source archives its log, and the role does not. Set that up again after the takeover.";
  return { kept, warnings: archives ? [...warnings, archiving] : warnings };
}

/** For `role create --follow`. @param isForced it may go without what the user cannot read @throws MusterError */
export function oldServerOf(
  work: Work,
  facts: SourceFacts,
  url: string,
  password: string,
  isForced: boolean,
): OldServer {
  const { access, port, version } = facts;
  const { user, database } = readSource(url, "--follow");
  if (access === null && !isForced)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--follow",
      problem: `${user} may not read the settings and access rules of the source`,
      next:
        `Run on ${facts.name}: ${sh`runuser -u postgres -- psql -p ${port} -d ${database} -c ${grantsFor(user)}`}\n` +
        "To do without them, add --force.",
    });
  if (access === null) work.warn("The access rules of the source, and some of its settings, are not taken over.");
  const { kept, warnings } = settingsFrom(facts);
  for (const warning of [...warnings, ...warningsOn(facts)]) work.warn(warning);
  const ofAccess = access && { AccessRules: access.rules, UserMaps: access.maps };
  const values = { Settings: kept, ...ofAccess, [SOURCE]: url, [SOURCE_PASSWORD]: password };
  return { version, port: port === POSTGRESQL_PORT ? null : port, values };
}

/** What a takeover does not bring along. */
export function warningsOn({ unread, unloggedTables, logicalSlots, silent, access }: SourceFacts): string[] {
  const hasCertificates = access?.rules.some((rule) => / cert( |$)|clientcert=/.test(rule)) === true;
  return [
    unread.length > 0 && `The extensions of these databases could not be read: ${unread.join(", ")}.`,
    unloggedTables > 0 && `The source has unlogged tables (${unloggedTables}). They are empty after the takeover.`,
    logicalSlots.length > 0 &&
      `The clients of these slots need new ones after the takeover: ${logicalSlots.join(", ")}.`,
    hasCertificates && "A role accepts no client certificates, so the rules that ask for one admit no client.",
    silent.length > 0 && `These servers of the source do not answer: ${silent.join(", ")}.`,
  ].filter((one) => one !== false);
}

/** Standbys that the URL does not name cannot be watched. As a clause; null = it names enough servers. */
export function whyUnwatched({ standbys, name }: SourceFacts, url: string): string | null {
  const listed = readSource(url, SOURCE).servers.length - 1;
  return standbys.length <= listed
    ? null
    : `${name} has standbys that the URL does not name, and that could be promoted unnoticed: ${standbys.join(", ")}`;
}

/**
 * @param values private properties of the server, with the password in clear
 * @param hasCopy it needs no further space
 * @param isForced it may sort text with another library
 * @returns why the node cannot follow the source, as a clause; null = it can
 */
export async function whyNoFollower(
  work: Work,
  node: string,
  { extensions, locales, bytes, libc, version }: SourceFacts,
  values: PropertyBag,
  { hasCopy, isForced }: { readonly hasCopy: boolean; readonly isForced: boolean },
): Promise<string | null> {
  const { result, problem } = await work.on(node, "postgresql.checkFollower", {
    source: String(values[SOURCE]),
    password: String(values[SOURCE_PASSWORD] ?? ""),
    programs: programsOf(values),
    version,
    extensions,
    locales,
    space: hasCopy ? null : { directory: String(values["Directory"]), bytes },
  });
  if (problem !== undefined || libc === null || result === libc) return problem ?? null;
  const difference = `text is sorted with glibc ${result} there, and with ${libc} at the source`;
  if (!isForced) return `${difference}. If you will rebuild the indexes on text after the takeover, add --force`;
  work.warn(`On ${node}, ${difference}. Rebuild the indexes on text after the takeover.`);
  return null;
}
