import { escapeFilter, FilterParser, NoSuchObjectError, ResultCodeError, SizeLimitExceededError } from "ldapts";
import type { Client, Entry } from "ldapts";
import type { RealmAccount } from "../../model/logins/identities.ts";
import type { RealmGroups } from "../../model/logins/realms.ts";
import { oneLine } from "../../platform/connection-problems.ts";
import { withServer } from "./ldap-connection.ts";
import { failure, refusal } from "./realm.ts";
import type { OpenRealm } from "./realm.ts";

/** Users and groups in an LDAP directory or Active Directory. All functions throw MUSTER_REALM_FAILED. */

const ACTIVE_DIRECTORY = "1.2.840.113556.1.4.800";
/** Distribution lists give no rights in Windows, and their owners often manage them. */
const SECURITY_GROUP = "(&(objectClass=group)(groupType:1.2.840.113556.1.4.803:=2147483648))";
const ANY_GROUP = anyOf(
  ["groupOfNames", "groupOfUniqueNames", "groupOfMembers", "posixGroup"].map((one) => `(objectClass=${one})`),
);
const OF_USERS = [
  ..."uid gidNumber objectSid entryUUID primaryGroupID".split(" "),
  ..."userAccountControl accountExpires pwdAccountLockedTime nsAccountLock shadowExpire".split(" "),
];
const ENTRIES_MAX = 1_000;
const LISTED_MAX = 10_000;
const PAGE_SIZE = 200;
/** Servers close a connection that has too many open requests. */
const SEARCHES_AT_ONCE = 16;
const NESTING_MAX = 8;
/** A referral, no such object, and a malformed name. */
const NO_ENTRY = [10, 32, 34];
/** Busy, unavailable, and the time limit. Any other result of a bind refuses the user. */
const NO_VERDICT = [51, 52, 3];
const DAY_MS = 86_400_000;
/** Active Directory counts in 100 ns since 1601. */
const WINDOWS_EPOCH_MS = Date.UTC(1601, 0, 1);

/** @throws MusterError MUSTER_LOGIN_REFUSED */
export async function logIn(realm: OpenRealm, name: string, password: string): Promise<RealmAccount> {
  // Servers accept a bind without a password as an anonymous one.
  if (password === "" || password.includes("\0")) throw refusal("the password is empty");
  return withDirectory(realm, async (directory, client) => {
    const user = await directory.user(name);
    // First, because the user may be allowed to read less than the bind account.
    const account = await directory.account(user, await directory.groupsOf(user));
    await client.bind(user.dn, password).catch((error: unknown) => {
      if (!(error instanceof ResultCodeError) || NO_VERDICT.includes(error.code)) throw error;
      throw refusal(`the directory refuses the password (${oneLine(error.message)})`, account.name);
    });
    return account;
  });
}

/** The account as it is now. @throws MusterError MUSTER_LOGIN_REFUSED if it is gone or disabled */
export function confirm(realm: OpenRealm, { name, subject, entryId }: RealmAccount): Promise<RealmAccount> {
  return withDirectory(realm, async (directory) => {
    const user = await directory.user(name);
    if (user.dn !== subject || (entryId !== undefined && idOf(user) !== entryId))
      throw refusal("the name now belongs to another entry", name);
    return directory.account(user, await directory.groupsOf(user));
  });
}

/** The names of the groups, for a list to choose from. */
export function listGroups(realm: OpenRealm): Promise<RealmGroups> {
  return withDirectory(realm, (directory) => directory.allGroups());
}

/** The present login name of the entry with this id; null = there is none. */
export function nameOfEntry(realm: OpenRealm, entryId: string): Promise<string | null> {
  return withDirectory(realm, (directory) => directory.nameOfEntry(entryId));
}

/**
 * Checks the settings, the groups that have rights, and one user.
 *
 * @param report gets a sentence for each step that works
 * @throws MusterError MUSTER_LOGIN_REFUSED if that user could not log in
 */
export async function examine(realm: OpenRealm, name: string | undefined, report: (text: string) => void) {
  const problems: unknown[] = [];
  // A spare server that fails would otherwise be noticed only when it is needed.
  for (const url of realm.url!.split(","))
    await withServer({ ...realm, url }, async (_client, server) =>
      report(`${server} answers over TLS, and accepts ${realm.bindDn ?? "a connection without an account"}.`),
    ).catch((error: unknown) => problems.push(error));
  if (problems.length > 0) throw problems[0];
  return withDirectory(realm, async (directory): Promise<RealmAccount | null> => {
    report(await directory.checkUsers());
    for (const group of realm.groups) {
      const found = await directory.groupsNamed(group);
      if (found.length === 0) throw failure(realm, `the directory has no group '${group}'`);
      if (found.length > 1)
        throw failure(realm, `several groups are named '${group}'. Use one of: ${found.slice(0, 5).join("; ")}`);
    }
    if (name === undefined) return null;
    const user = await directory.user(name);
    const groups = await directory.groupsOf(user);
    report(
      `${user.dn} is in these groups: ${
        groups
          .map((one) => one.name)
          .sort()
          .join(", ") || "none"
      }.`,
    );
    return directory.account(user, groups);
  });
}

function withDirectory<Result>(realm: OpenRealm, body: (directory: Directory, client: Client) => Promise<Result>) {
  return withServer(realm, async (client) => {
    const attributes = ["supportedCapabilities", "defaultNamingContext", "namingContexts"];
    const [root = { dn: "" }] = (await client.search("", { scope: "base", attributes })).searchEntries;
    return body(new Directory(realm, client, root), client);
  });
}

interface Group {
  readonly dn: string;
  readonly name: string;
}

class Directory {
  readonly #realm: OpenRealm;
  readonly #client: Client;
  readonly #isActive: boolean;
  readonly #base: string;
  readonly #context: string;
  readonly #groupBase: string;
  readonly #userAttribute: string;
  readonly #groupAttribute: string;
  readonly #userFilter: string;

  constructor(realm: OpenRealm, client: Client, root: Entry) {
    this.#realm = realm;
    this.#client = client;
    this.#isActive = valuesOf(root, "supportedCapabilities").includes(ACTIVE_DIRECTORY);
    const contexts = [...valuesOf(root, "defaultNamingContext"), ...valuesOf(root, "namingContexts")];
    const base = realm.base ?? contexts[0];
    if (base === undefined) throw failure(realm, "the directory does not name its base. Give --base");
    this.#base = base;
    this.#context = contexts.find((one) => foldDn(base).endsWith(foldDn(one))) ?? base;
    this.#groupBase = realm.groupBase ?? this.#context;
    this.#groupAttribute = this.#isActive ? "sAMAccountName" : "cn";
    this.#userAttribute = realm.userAttribute ?? (this.#isActive ? "sAMAccountName" : "uid");
    // Other tools accept spaces between the parts of a filter.
    this.#userFilter = realm.userFilter?.replaceAll(/(\)|\([&|!])\s+(?=[()])/g, "$1") ?? "";
    try {
      FilterParser.parseString(this.#userFilter || ANY_GROUP);
    } catch {
      throw failure(realm, "--user-filter is not an LDAP filter");
    }
  }

  async checkUsers(): Promise<string> {
    const where = `with the attribute ${this.#userAttribute} below ${this.#base}`;
    if ((await this.#users(`(${this.#userAttribute}=*)`)).length > 0) return `There are users ${where}.`;
    throw failure(
      this.#realm,
      `no user ${where} is found. Check --bind-dn, --base, --user-attribute and --user-filter`,
    );
  }

  /** @throws MusterError MUSTER_LOGIN_REFUSED */
  async user(name: string): Promise<Entry> {
    const attribute = this.#userAttribute;
    const filter = this.#isActive
      ? escapeFilter`(|(${attribute}=${name.replace(/^[^\\]*\\/, "")})(userPrincipalName=${name}))`
      : escapeFilter`(${attribute}=${name})`;
    const named = await this.#users(filter);
    // Users can often edit their address, so it never competes with a name.
    const isMail = named.length === 0 && name.includes("@");
    const [user, other] = isMail ? await this.#users(escapeFilter`(mail=${name})`) : named;
    if (user === undefined) throw refusal("the directory has no such user");
    if (other !== undefined) throw refusal(`both ${user.dn} and ${other.dn} have this name`);
    if (isDisabled(user, Date.now())) throw refusal("the account is disabled or has expired", this.#nameOf(user));
    return user;
  }

  /** All groups of a user: direct ones, the primary one, and those that have these as members. */
  async groupsOf(user: Entry): Promise<Group[]> {
    const having = (dn: string): string[] => [escapeFilter`(member=${dn})`, escapeFilter`(uniqueMember=${dn})`];
    const posix = [
      ...valuesOf(user, "uid").map((uid) => escapeFilter`(memberUid=${uid})`),
      ...valuesOf(user, "gidNumber").map((id) => escapeFilter`(gidNumber=${id})`),
    ];
    let filters = [...having(user.dn), ...(this.#isActive ? primaryGroupOf(user) : posix)];
    const found = new Map<string, Group>();
    for (let depth = 0; depth < NESTING_MAX && filters.length > 0 && found.size < ENTRIES_MAX; depth++) {
      const added = (await this.groups(anyOf(filters))).filter(({ dn }) => !found.has(dn));
      for (const group of added) found.set(group.dn, group);
      filters = added.flatMap(({ dn }) => having(dn));
    }
    return [...found.values()];
  }

  /** A name that several groups have counts for none: anyone who may create a group could otherwise get its rights. */
  async account(user: Entry, own: readonly Group[]): Promise<RealmAccount> {
    const groups: string[] = [];
    const all = own.length === 0 ? [] : this.#realm.groups;
    for (let at = 0; at < all.length; at += SEARCHES_AT_ONCE) {
      const some = all.slice(at, at + SEARCHES_AT_ONCE);
      const found = await Promise.all(some.map((wanted) => this.groupsNamed(wanted)));
      const isOwn = (dns: string[]): boolean => dns.length === 1 && own.some(({ dn }) => dn === dns[0]);
      groups.push(...some.filter((_, index) => isOwn(found[index]!)));
    }
    return { subject: user.dn, entryId: idOf(user), name: this.#nameOf(user), groups };
  }

  /**
   * The directory resolves the name, for the test of a realm and for a login alike.
   *
   * @returns the distinguished names of the groups with this name or distinguished name, as the directory spells them
   */
  async groupsNamed(wanted: string): Promise<string[]> {
    const attribute = this.#groupAttribute;
    const named = async (name: string) => (await this.groups(escapeFilter`(${attribute}=${name})`)).map(({ dn }) => dn);
    if (!isDn(wanted)) return named(wanted);
    const entry = await this.#entry(wanted, [attribute]);
    const name = entry && valuesOf(entry, attribute)[0];
    // Only a group that the search for groups finds can give rights.
    return name === undefined ? [] : (await named(name)).filter((dn) => foldDn(dn) === foldDn(entry!.dn));
  }

  async groups(filter: string): Promise<Group[]> {
    const whole = `(&${this.#groupKind}${filter})`;
    const entries = await this.#search(this.#groupBase, whole, [this.#groupAttribute], ENTRIES_MAX);
    return entries.map((entry) => this.#groupOf(entry));
  }

  /** Pages lift the size limit of Active Directory, but by default not that of OpenLDAP. */
  async allGroups(): Promise<RealmGroups> {
    const options = { filter: this.#groupKind, attributes: [this.#groupAttribute], paged: { pageSize: PAGE_SIZE } };
    const listed = (groups: readonly Group[], isCut: boolean) => ({
      names: groups.map(({ name }) => name).sort(),
      isCut,
    });
    const found: Group[] = [];
    try {
      for await (const { searchEntries } of this.#client.searchPaginated(this.#groupBase, options)) {
        found.push(...searchEntries.map((entry) => this.#groupOf(entry)));
        if (found.length > LISTED_MAX) return listed(found, true);
      }
      return listed(found, false);
    } catch (error) {
      // The library drops the last page with this error. The plain search also explains a base that is missing.
      const first = await this.groups("");
      if (!(error instanceof SizeLimitExceededError)) throw error;
      return listed(first.length > found.length ? first : found, true);
    }
  }

  /** The entry may have left the base of users, or their filter. */
  async nameOfEntry(entryId: string): Promise<string | null> {
    const filter = /^01[\da-f]{22,}$/.test(entryId)
      ? escapeFilter`(objectSid=${sidText(Buffer.from(entryId, "hex"))})`
      : escapeFilter`(entryUUID=${entryId})`;
    const [entry] = await this.#search(this.#context, filter, [this.#userAttribute], 1);
    return (entry && valuesOf(entry, this.#userAttribute)[0]) ?? null;
  }

  get #groupKind(): string {
    return this.#isActive ? SECURITY_GROUP : ANY_GROUP;
  }

  #groupOf(entry: Entry): Group {
    return { dn: entry.dn, name: valuesOf(entry, this.#groupAttribute)[0] ?? entry.dn };
  }

  async #entry(dn: string, attributes: string[]): Promise<Entry | undefined> {
    try {
      return (await this.#client.search(dn, { scope: "base", attributes })).searchEntries[0];
    } catch (error) {
      if (error instanceof ResultCodeError && NO_ENTRY.includes(error.code)) return undefined;
      throw error;
    }
  }

  #users(filter: string): Promise<Entry[]> {
    const kind = this.#isActive ? "(objectClass=user)(!(objectClass=computer))" : "";
    const whole = `(&${kind}${filter}${this.#userFilter})`;
    return this.#search(this.#base, whole, [...new Set([this.#userAttribute, ...OF_USERS])], 2);
  }

  #nameOf(user: Entry): string {
    return valuesOf(user, this.#userAttribute)[0] ?? user.dn;
  }

  /** Referrals are not followed: they could lead to a server without TLS. */
  async #search(base: string, filter: string, attributes: string[], sizeLimit: number): Promise<Entry[]> {
    try {
      const options = { filter, attributes, sizeLimit, explicitBufferAttributes: ["objectSid"] };
      return (await this.#client.search(base, options)).searchEntries;
    } catch (error) {
      if (!(error instanceof NoSuchObjectError)) throw error;
      throw failure(
        this.#realm,
        `${base} does not exist, or ${this.#realm.bindDn ?? "without --bind-dn one"} may not read it`,
      );
    }
  }
}

function anyOf(filters: readonly string[]): string {
  return `(|${filters.join("")})`;
}

function valuesOf(entry: Entry, attribute: string): string[] {
  const key = Object.keys(entry).find((one) => one.toLowerCase() === attribute.toLowerCase());
  return key === undefined ? [] : [entry[key]!].flat().map(String);
}

function isDn(text: string): boolean {
  return /^\w+ *=/.test(text);
}

/** Without case, without the spaces after its separators, and with one form of escapes. */
function foldDn(dn: string): string {
  const escaped = (whole: string, hex?: string): string =>
    hex === undefined ? whole : `\\${String.fromCharCode(Number.parseInt(hex, 16))}`;
  return dn
    .toLowerCase()
    .replaceAll(/\\(?:([2-7][\da-f])|.)/g, escaped)
    .replaceAll(/(\\.)|([,=]) +/g, "$1$2");
}

/** The group's SID is that of the user with another last part. Such a group does not list its members. */
function primaryGroupOf(user: Entry): string[] {
  const sid = user["objectSid"];
  const [id] = valuesOf(user, "primaryGroupID");
  if (!Buffer.isBuffer(sid) || id === undefined) return [];
  return [escapeFilter`(objectSid=${sidText(sid).replace(/\d+$/, () => id)})`];
}

function sidText(sid: Buffer): string {
  const parts = Array.from({ length: sid[1]! }, (_, at) => sid.readUInt32LE(8 + 4 * at));
  return ["S-1", sid.readUIntBE(2, 6), ...parts].join("-");
}

/** The id that an entry keeps when it is renamed or moved. */
function idOf(user: Entry): string | undefined {
  const sid = user["objectSid"];
  return Buffer.isBuffer(sid) ? sid.toString("hex") : valuesOf(user, "entryUUID")[0];
}

/** A lock after wrong passwords does not count: anyone could revoke a user's sessions with it. */
function isDisabled(user: Entry, nowWallMs: number): boolean {
  const first = (attribute: string): string => valuesOf(user, attribute)[0] ?? "";
  const expires = Number(first("accountExpires"));
  const lastDay = Number(first("shadowExpire"));
  return (
    (Number(first("userAccountControl")) & 2) !== 0 ||
    (expires > 0 && WINDOWS_EPOCH_MS + expires / 10_000 <= nowWallMs) ||
    (lastDay > 0 && lastDay * DAY_MS <= nowWallMs) ||
    first("pwdAccountLockedTime") === "000001010000Z" ||
    first("nsAccountLock").toLowerCase() === "true"
  );
}
