import { invalid } from "../errors.ts";

/** Realms: directories and providers whose users may log in to the console (docs/how-to/login.md). */

/** "Domain" is the Active Directory domain that the cluster has joined. */
export const REALM_TYPES = ["Ldap", "Domain", "Openid"] as const;
export type RealmType = (typeof REALM_TYPES)[number];

export const REALM_LABELS: Readonly<Record<RealmType, string>> = {
  Ldap: "LDAP directory",
  Domain: "Active Directory of the cluster",
  Openid: "OpenID Connect",
};

/** An absent setting has its default. See commands/realms.ts for their meaning. */
export interface RealmSettings {
  readonly url?: string;
  readonly bindDn?: string;
  readonly clientId?: string;
  /** Encrypted. Answers show only that there is one. */
  readonly password?: string;
  readonly authority?: string;
  readonly base?: string;
  readonly groupBase?: string;
  readonly userAttribute?: string;
  readonly userFilter?: string;
  readonly scopes?: string;
  readonly groupsClaim?: string;
}

export type RealmSetting = keyof RealmSettings;

const OF_DIRECTORIES = ["authority", "base", "groupBase", "userAttribute", "userFilter"] as const;

/** The settings that each type has. */
export const SETTINGS_OF: Readonly<Record<RealmType, readonly RealmSetting[]>> = {
  Ldap: ["url", "bindDn", "password", ...OF_DIRECTORIES],
  Domain: OF_DIRECTORIES,
  Openid: ["url", "clientId", "password", "authority", "scopes", "groupsClaim"],
};

export const REQUIRED_OF: Readonly<Record<RealmType, readonly RealmSetting[]>> = {
  Ldap: ["url"],
  Domain: [],
  Openid: ["url", "clientId"],
};

export const REALM_SETTINGS: readonly RealmSetting[] = [...new Set(Object.values(SETTINGS_OF).flat())];

/** Without these, a realm admits more people. */
export const LIMITING_SETTINGS = ["base", "groupBase", "userFilter"] as const;

/** The settings that decide who is admitted. */
export const ADMITTING_SETTINGS: readonly RealmSetting[] = [
  ...LIMITING_SETTINGS,
  "url",
  "clientId",
  "authority",
  "userAttribute",
  "groupsClaim",
];

export interface RealmDocument extends RealmSettings {
  readonly type: RealmType;
}

export interface RealmView extends RealmDocument {
  readonly name: string;
}

export interface RealmRecord extends RealmView {
  /**
   * The revision of the realm. It changes with the URL or the client. Sessions from before that are no longer valid.
   */
  readonly revision: string;
}

/** The groups of a directory, for a list to choose from. */
export interface RealmGroups {
  readonly names: readonly string[];
  /** The directory has more. */
  readonly isCut: boolean;
}

/** The result of testing a realm on one node. */
export interface RealmTrial {
  /** The checks that succeeded, as sentences. */
  readonly found: readonly string[];
  /** As the end of a sentence; null = there is none. */
  readonly problem: string | null;
}

/** The page of the console to which an OpenID provider sends the browser back. */
export const OPENID_RETURN_PATH = "/openid";

/** The servers of an LDAP directory, in the order in which they are tried. */
export function serversOf(url: string): string[] {
  return url.split(",").map((one) => one.trim());
}

const LDAP_URL = /^ldaps?:\/\/([a-z0-9][\w.-]*|\[[\da-f:]+\])(:\d{1,5})?\/?$/;
const SERVERS_MAX = 3;

/** No message repeats a value: a URL may have a password. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkRealm(realm: RealmDocument): void {
  const { type, url = "", bindDn, password, userAttribute = "uid", userFilter = "()" } = realm;
  const foreign = REALM_SETTINGS.find((name) => realm[name] !== undefined && !SETTINGS_OF[type].includes(name));
  if (foreign !== undefined) throw invalid(foreign, `a realm of the type ${type.toLowerCase()} has no such setting`);
  const missing = REQUIRED_OF[type].find((name) => realm[name] === undefined);
  if (missing !== undefined) throw invalid(missing, `a realm of the type ${type.toLowerCase()} needs it`);
  if (type === "Openid" && (!/^https:\/\/[^\s@?#]+$/.test(url) || !URL.canParse(url) || url.includes("/.well-known/")))
    throw invalid("url", "the issuer is required, such as https://id.example.org/realms/office");
  if (!/^[a-z][a-z0-9-]*$/i.test(userAttribute)) throw invalid("userAttribute", "a name such as uid is required");
  if (!isOneFilter(userFilter)) throw invalid("userFilter", "a filter such as (objectClass=person) is required");
  if (type !== "Ldap") return;
  const servers = serversOf(url);
  if (servers.length > SERVERS_MAX || !servers.every((one) => LDAP_URL.test(one.toLowerCase()) && URL.canParse(one)))
    throw invalid(
      "url",
      `write ldaps://HOST, or ldap://HOST for STARTTLS. Give up to ${SERVERS_MAX} servers, separated by commas`,
    );
  // A bind without a password is anonymous, and servers accept it silently.
  if (bindDn !== undefined && password === undefined)
    throw invalid("password", "the account that searches the directory (--bind-dn) needs a password");
}

/** The library accepts a filter with a missing parenthesis, and gives it another meaning. */
function isOneFilter(text: string): boolean {
  let depth = 0;
  for (const [at, character] of text.split("").entries()) {
    depth += character === "(" ? 1 : character === ")" ? -1 : 0;
    if (depth <= 0) return depth === 0 && at > 0 && at === text.length - 1;
  }
  return false;
}
