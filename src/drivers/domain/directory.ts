import { checkWorkgroup } from "../../model/domain.ts";
import { line, readEntries } from "./ldif.ts";
import type { Entry } from "./ldif.ts";
import type { Session } from "./session.ts";

/** Reads and writes the directory over LDAP. All functions throw MUSTER_DOMAIN_REFUSED. */

export function baseOf({ domain }: Session): string {
  return `DC=${domain.replaceAll(".", ",DC=")}`;
}

/** @param filter null = the base itself @returns null if there is no such entry */
export async function findEntry(
  session: Session,
  base: string,
  filter: string | null,
  attributes: readonly string[],
): Promise<Entry | null> {
  const scope = filter === null ? ["--scope=base", "(objectClass=*)"] : ["--scope=sub", filter];
  const result = await session.run("ldbsearch", [...argsOf(session), `--basedn=${base}`, ...scope, ...attributes]);
  if (result.isOk) return readEntries(result.output)[0] ?? null;
  if (/LDAP_NO_SUCH_OBJECT|LDAP_INVALID_DN_SYNTAX|LDAP_REFERRAL|invalid basedn/.test(result.output + result.problem))
    return null;
  throw session.refusal(`search ${base}`, result.problem);
}

/** One operation: the controller carries it out as a whole or not at all. */
export async function writeEntry(
  session: Session,
  type: "add" | "modify",
  dn: string,
  lines: readonly string[],
): Promise<void> {
  const ldif = [line("dn", dn), `changetype: ${type}`, ...lines, ""].join("\n");
  const { isOk, problem } = await session.run("ldbmodify", argsOf(session), ldif);
  if (!isOk) throw session.refusal(`${type} ${dn}`, problem);
}

/** The short name of the domain, which need not be the first label of its DNS name. */
export async function readWorkgroup(session: Session): Promise<string> {
  const root = await findEntry(session, "", null, ["configurationNamingContext"]);
  const partitions = `CN=Partitions,${root?.["configurationnamingcontext"]?.[0]}`;
  const entry = await findEntry(session, partitions, `(nCName=${baseOf(session)})`, ["nETBIOSName"]);
  return checkWorkgroup("domain", entry?.["netbiosname"]?.[0] ?? "");
}

function argsOf(session: Session): string[] {
  return [...session.sambaArgs, `--url=ldap://${session.controller.name}`];
}
