import { invalid } from "./errors.ts";
import type { AccessPoint } from "./properties/cluster.ts";
import { builtInTable } from "./properties/definition.ts";

/** The cluster and its roles in Active Directory (docs/how-to/active-directory.md). */

/** The cluster's computer account (Windows: cluster name object). */
export interface DomainRecord {
  /** In DNS, in lower case. */
  readonly domain: string;
  /** The short name of the domain. */
  readonly workgroup: string;
  /** In upper case, without `$`. */
  readonly account: string;
  /** Encrypted. */
  readonly password: string;
  /** Encrypted. Recorded before the domain gets it, so that a node that fails meanwhile loses no password. */
  readonly nextPassword?: string;
  readonly changedAtWallMs: number;
}

/** Differs after each step of a change of the password; "" = the cluster is in no domain. */
export function versionOf(record: DomainRecord | null | undefined): string {
  return record?.nextPassword ?? record?.password ?? "";
}

/** A name that the cluster registers in the domain's DNS zone. */
export interface DomainName {
  /** The fully qualified name. */
  readonly name: string;
  /** The role that has the name; null = it is the name of the cluster. */
  readonly role: string | null;
  /** The online addresses; none = the records stay as they are. */
  readonly addresses: readonly string[];
  readonly ttlS: number;
}

/** Windows' HostRecordTTL. */
export const HOST_TTL_S = 1_200;
/** The addresses of a Scale-Out File Server change with every drain. */
export const SCALE_OUT_TTL_S = 60;

export interface DomainView {
  readonly accessPoint: keyof typeof AccessPoint;
  /** The membership of the cluster; null = the cluster is in no domain. */
  readonly joined: Omit<DomainRecord, "password" | "nextPassword"> | null;
  readonly names: readonly DomainName[];
}

export interface JoinRequest {
  readonly domain: string;
  /** Used for this request only, and stored nowhere. */
  readonly user: string;
  readonly password: string;
  /** Default: the name of the cluster. */
  readonly name?: string;
  readonly ou?: string;
}

/** The name of a role that does not have to exist yet. */
export interface NameRequest {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly ou?: string | undefined;
}

/** The result or plan of a domain command. */
export interface DomainOutcome {
  /** The distinguished name of the computer object; "" = the domain was not asked. */
  readonly object: string;
  readonly warnings: readonly string[];
  /** Absent = nothing is restarted. `at` is the entry of the log that orders it. */
  readonly restart?: {
    readonly resource: string;
    readonly at: { readonly epoch: number; readonly index: number } | null;
  };
}

export const DOMAIN_JOIN = "DomainJoin";

/** A resource type that has these and ServerName can have a computer account (Windows: virtual computer object). */
export const domainMemberProperties = builtInTable([
  {
    name: "Domain",
    type: "string",
    default: "",
    onChange: "generated",
    atStandby: "same",
    readAtStart: true,
    description: "The Active Directory domain that it is a member of. Set it with: muster role join-domain",
  },
  {
    name: "DomainWorkgroup",
    type: "string",
    default: "",
    onChange: "generated",
    atStandby: "same",
    readAtStart: true,
    description: "The short name of that domain.",
  },
  {
    name: DOMAIN_JOIN,
    type: "string",
    default: "",
    secret: true,
    onChange: "generated",
    atStandby: "same",
    readAtStart: true,
    description: "The first password of its computer account. The next start uses it once, and then changes it.",
  },
]);

const ACCOUNT_CHARACTERS_MAX = 15;

/** @returns the name in upper case @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkComputerName(field: string, name: string): string {
  if (name.length > ACCOUNT_CHARACTERS_MAX || !/^(?!\d+$)[a-z0-9]([a-z0-9-]*[a-z0-9])?$/i.test(name))
    throw invalid(
      field,
      `'${name}' cannot be the name of a computer. Use at most ${ACCOUNT_CHARACTERS_MAX} letters, digits and hyphens`,
    );
  return name.toUpperCase();
}

/** @returns the name in lower case @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkDomainName(field: string, name: string): string {
  if (name.length > 200 || !/^[a-z0-9][a-z0-9-]{0,62}(\.[a-z0-9][a-z0-9-]{0,62})+$/i.test(name))
    throw invalid(field, `'${name}' is not the DNS name of a domain, such as ad.example.org`);
  return name.toLowerCase();
}

/**
 * Checks the name of a workgroup, which is written into Samba's configuration. @throws MusterError
 * MUSTER_INVALID_ARGUMENT
 */
export function checkWorkgroup(field: string, name: string): string {
  if (!/^\w[\w.-]{0,14}$/.test(name)) throw invalid(field, `'${name}' is not the short name of a domain, such as AD`);
  return name.toUpperCase();
}

export function hostNameOf(account: string, domain: string): string {
  return `${account.toLowerCase()}.${domain}`;
}
