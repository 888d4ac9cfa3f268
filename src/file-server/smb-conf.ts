import { invalid } from "../model/errors.ts";
import { EVERYONE } from "../model/file-servers.ts";
import type { Share } from "../model/file-servers.ts";
import { SHARE_GROUP } from "./accounts.ts";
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
}

const AUTHENTICATED_USERS = "S-1-5-11";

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

/** @param pairs the property SambaOptions @param reserved more names to refuse @throws MusterError naming it */
export function readSambaOptions(pairs: readonly string[], reserved: readonly string[] = []): SambaOptions {
  const entries = pairs.map((pair) => {
    const [, name, value = ""] = /^ *([a-z][\w :*]*?) *= *([^\p{C}]*?)(?<!\\) *$/iu.exec(pair) ?? [];
    if (name === undefined) throw invalid("SambaOptions", `'${pair}' is not NAME=VALUE`);
    if ([...RESERVED, ...reserved].map(keyOf).includes(keyOf(name)))
      throw invalid("SambaOptions", `Muster sets '${name}'`);
    return [name, value];
  });
  return Object.fromEntries(entries) as SambaOptions;
}

/** @param more global options; later ones replace earlier ones */
export function smbConf(site: SambaSite, more: readonly SambaOptions[], shares: readonly Share[]): string {
  const global = [DEFAULTS, ...more, fixedOptions(site)].flatMap((options) => Object.entries(options));
  const sections = shares.map((share) => section(share.name, Object.entries(shareOptions(share))));
  return [section("global", global), ...sections].join("\n");
}

function section(name: string, options: readonly (readonly [string, string])[]): string {
  return `[${name}]\n${options.map(([key, value]) => `${key} = ${value}\n`).join("")}`;
}

function shareOptions({ name, path, comment, write, read }: Share): SambaOptions {
  return {
    path,
    comment,
    browseable: name.endsWith("$") ? "no" : "yes",
    "valid users": accounts([...write, ...read]),
    "read only": "yes",
    // The write list wins. When Samba checks a connected client again, it heeds the lists, but not "read only".
    "read list": accounts([EVERYONE]),
    "write list": accounts(write),
  };
}

/** With @, Samba would look for an NIS netgroup first. */
function accounts(list: readonly string[]): string {
  return list.map((one) => (one === EVERYONE ? AUTHENTICATED_USERS : `"${one.replace(/^@/, "+")}"`)).join(" ");
}
