import { RESTORE_MARK } from "../../model/backups/replacements.ts";
import { invalid } from "../../model/errors.ts";
import { EVERYONE } from "../../model/file-servers/settings.ts";
import type { Share } from "../../model/file-servers/settings.ts";
import { PROBE_ACCOUNT, SHARE_GROUP, WINDOWS_GROUPS } from "./accounts.ts";
import type { Layout } from "./layout.ts";

/** The smb.conf of a file server, as text. Pure. */

export type SambaOptions = Readonly<Record<string, string>>;

export interface SambaSite {
  readonly layout: Layout;
  readonly name: string;
  readonly addresses: readonly string[];
  /** Holds the identity of the server. */
  readonly stateDirectory: string;
  /** A file that every node which runs the server sees: what was done with the first password of its domain account. */
  readonly joinNote: string;
  /** A file that stays with the shares, and holds the SID of the server. */
  readonly sidRecord: string;
}

/** A share, and what depends on the server and the node. */
export interface ServedShare extends Share {
  /** The options are read at the start, so they have the former name of a renamed share. Absent = its name. */
  readonly nameInOptions?: string;
  /** Of its directory. */
  readonly mode: number;
  /** Whether its file system can store the permissions of Windows. */
  readonly keepsPermissions: boolean;
  /** Something is mounted in it. Otherwise the top of every disk, with the former data of restores, is outside. */
  readonly hasMounts?: boolean;
  /** Users and `@groups` to whom the permissions of its files do not apply. */
  readonly administrators: readonly string[];
}

/**
 * The modules that make a share behave as on Windows, each with a pattern for those that do the same in another way.
 *
 * acl_xattr also writes POSIX ACLs, and uses those where it finds none of its own. So older files keep their
 * permissions, and those of new ones also apply outside of Samba.
 */
export const WINDOWS_MODULES = { acl_xattr: /acl/, streams_xattr: /^streams_/ } as const;

/** An administrator may replace these. */
const DEFAULTS: SambaOptions = {
  "server role": "standalone server",
  "server string": "",
  "load printers": "no",
  "printcap name": "/dev/null",
  "disable spoolss": "yes",
  "usershare path": "",
  "log level": "0",
  // Otherwise a client without an account can list the shares and their paths.
  "restrict anonymous": "2",
  // Every user of a share can change every file in it, until the modes or ACLs of a directory specify otherwise.
  "force group": SHARE_GROUP,
  "inherit permissions": "yes",
  // Without the execute bit, Samba refuses a client that opens an existing file with full access.
  "force create mode": "0110",
};

/** For the property ProtectSmb. SMB 2 has no encryption, so requiring that would lock its clients out. */
export const PROTECTED: SambaOptions = { "server signing": "required", "server smb encrypt": "desired" };

function fixedOptions({ layout: { run, passwords }, name, addresses, stateDirectory }: SambaSite): SambaOptions {
  return {
    // Without a name of its own, the server would get a new SID on each node.
    "netbios name": name,
    "disable netbios": "yes",
    "smb ports": "445",
    interfaces: addresses.join(" "),
    "bind interfaces only": "yes",
    "private dir": `${stateDirectory}/private`,
    "state directory": `${stateDirectory}/state`,
    "lock directory": `${run}/lock`,
    "cache directory": `${run}/cache`,
    "pid directory": run,
    "ncalrpc dir": `${run}/ncalrpc`,
    "log file": `${run}/samba.log`,
    "passdb backend": `smbpasswd:${passwords}`,
    // The cluster has the passwords. One that a user set over SMB would last only until the next start.
    "check password script": "/bin/false",
  };
}

/** Samba ignores case and spaces in the name of an option. */
const keyOf = (name: string): string => name.replaceAll(" ", "").toLowerCase();

const NO_SITE = { layout: {}, addresses: [] } as unknown as SambaSite;
const RESERVED = [...Object.keys(fixedOptions(NO_SITE)), "clustering", "include", "config file", "config backend"];

/** The options that SambaOptions can set for one share, as SHARE/NAME=VALUE. */
const FOR_ONE_SHARE = ["hosts allow", "hosts deny", "hide unreadable", "veto files"];

/** @returns the share in lower case, or null for a global option, and the name that Samba knows */
export function splitOptionName(name: string): readonly [share: string | null, option: string] {
  const at = name.indexOf("/");
  return at < 0 ? [null, name] : [name.slice(0, at).toLowerCase(), name.slice(at + 1)];
}

/** @param pairs the property SambaOptions @param reserved more names to refuse @throws MusterError naming it */
export function readSambaOptions(pairs: readonly string[], reserved: readonly string[] = []): SambaOptions {
  const entries = pairs.map((pair) => {
    const [, name, value = ""] = /^ *((?:[^\p{C}/=]+\/)?[a-z][\w :*]*?) *= *([^\p{C}]*?)(?<!\\) *$/iu.exec(pair) ?? [];
    if (name === undefined) throw invalid("SambaOptions", `'${pair}' is not NAME=VALUE`);
    if ([...RESERVED, ...reserved].map(keyOf).includes(keyOf(name)))
      throw invalid("SambaOptions", `Muster sets '${name}'`);
    const [share, option] = splitOptionName(name);
    if (share !== null && !FOR_ONE_SHARE.map(keyOf).includes(keyOf(option)))
      throw invalid("SambaOptions", `one share can have only ${FOR_ONE_SHARE.join(", ")}`);
    return [name, value];
  });
  return Object.fromEntries(entries) as SambaOptions;
}

/** @param more options; later ones replace earlier ones */
export function smbConf(site: SambaSite, more: readonly SambaOptions[], shares: readonly ServedShare[]): string {
  const all = [DEFAULTS, ...more, fixedOptions(site)].flatMap((options) => Object.entries(options));
  const optionsFor = (wanted: string | null) =>
    all.flatMap(([name, value]) => {
      const [share, option] = splitOptionName(name);
      return share === wanted ? [[option, value] as const] : [];
    });
  const global = optionsFor(null);
  const valueOf = (pattern: RegExp): string | undefined => global.findLast(([name]) => pattern.test(keyOf(name)))?.[1];
  const hasMasks = valueOf(/^(create|directory)(mask|mode)$/) !== undefined;
  const modules = modulesIn(Object.fromEntries(global));
  if (valueOf(/^clustering$/) === "yes" && !modules.includes("fileid")) modules.push("fileid");
  const sections = shares.map((share) => {
    const own = optionsFor((share.nameInOptions ?? share.name).toLowerCase());
    return section(share.name, [
      ...Object.entries({ ...(!hasMasks && masksOf(share)), ...shareOptions(share, modules, site.name) }),
      ...own,
      ...(share.hasMounts === true ? [vetoOf([...global, ...own])] : []),
    ]);
  });
  return [section("global", global), ...sections].join("\n");
}

/** Adds the former data of restores to an administrator's own list. A veto also applies to "admin users". */
function vetoOf(options: readonly (readonly [string, string])[]): readonly [string, string] {
  const own = options.findLast(([name]) => keyOf(name) === "vetofiles")?.[1] ?? "";
  return ["veto files", `/${RESTORE_MARK}/${own.replace(/^"(.*)"$/, "$1").replace(/^\//, "")}`];
}

function section(name: string, options: readonly (readonly [string, string])[]): string {
  return `[${name}]\n${options.map(([key, value]) => `${key} = ${value}\n`).join("")}`;
}

/**
 * In a folder that has only a mode, acl_xattr gives new files these masks, and ignores "inherit permissions". With
 * Samba's defaults, every account on the node and every NFS client could read them, and colleagues could not write.
 */
function masksOf({ mode, keepsPermissions }: ServedShare): SambaOptions {
  const mask = (bits: number): string => `0${(mode & bits).toString(8)}`;
  return keepsPermissions ? { "create mask": mask(0o666), "directory mask": mask(0o777) } : {};
}

/** The modules that options name. Samba takes "vfs object" for "vfs objects". */
export function modulesIn(options: SambaOptions): string[] {
  const [, names = ""] = Object.entries(options).findLast(([name]) => /^vfsobjects?$/.test(keyOf(name))) ?? [];
  return names.split(/[ ,]+/).filter(Boolean);
}

/** @param own those of the server. They come first, as fruit and recycle require */
function modulesOf({ keepsPermissions }: ServedShare, own: readonly string[]): string {
  const added = Object.entries(WINDOWS_MODULES)
    .filter(([name, similar]) => (keepsPermissions || name !== "acl_xattr") && !own.some((one) => similar.test(one)))
    .map(([name]) => name);
  return [...own, ...added].join(" ");
}

function shareOptions(share: ServedShare, modules: readonly string[], server: string): SambaOptions {
  const { name, path, comment, write, read, administrators } = share;
  return {
    path,
    comment,
    browseable: name.endsWith("$") ? "no" : "yes",
    // The probe's account is qualified with the server's name, so that no domain account can be mistaken for it.
    "valid users": accounts([...write, ...read, `${server}\\${PROBE_ACCOUNT.name}`]),
    "read only": "yes",
    // The write list wins. When Samba checks a connected client again, it heeds the lists, but not "read only".
    "read list": accounts([EVERYONE]),
    "write list": accounts(write),
    "vfs objects": modulesOf(share, modules),
    // As a global option it would also make them root in Samba's RPC services.
    ...(administrators.length > 0 && { "admin users": accounts(administrators) }),
  };
}

/** With @, Samba would look for an NIS netgroup first. */
function accounts(list: readonly string[]): string {
  return list
    .map((one) => (one === EVERYONE ? WINDOWS_GROUPS.authenticated.sid : `"${one.replace(/^@/, "+")}"`))
    .join(" ");
}
