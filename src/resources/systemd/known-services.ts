/** Settings that known services need in a role, in addition to their own configuration. Pure. */

export interface KnownService {
  /** As systemd has it; other distributions may call it by another of these names. */
  readonly units: readonly string[];
  /** The service's configuration file. */
  readonly file: string;
  /** The settings in a role. @throws Error when they cannot be read */
  readonly adapt: (text: string, addresses: readonly RoleAddress[]) => string;
  /** Files with which a copy that was killed keeps the next one from starting. */
  readonly locks: readonly string[];
}

/** An address of the role on this node. */
export interface RoleAddress {
  readonly address: string;
  readonly adapter: string;
}

const NOTE = "# Added by Muster: this service is part of a role.";

const knownServices: readonly KnownService[] = [
  {
    units: ["redis-server.service", "redis.service"],
    file: "/etc/redis/redis.conf",
    adapt: adaptRedis,
    locks: [],
  },
  {
    units: ["cups.service"],
    file: "/etc/cups/cupsd.conf",
    adapt: adaptCups,
    locks: [],
  },
  {
    units: ["kea-dhcp4-server.service", "kea-dhcp4.service"],
    file: "/etc/kea/kea-dhcp4.conf",
    adapt: adaptKea,
    // The service trusts the process id in that file, whichever process has it now.
    locks: ["/run/kea/kea-dhcp4.kea-dhcp4.pid"],
  },
];

/** @param unit its own name, with `.service`; @returns null when nothing is known of it */
export function knownServiceOf(unit: string): KnownService | null {
  return knownServices.find(({ units }) => units.includes(unit)) ?? null;
}

/**
 * The adapted configuration also serves the address of the role. The last line counts, and takes the place of the
 * others.
 */
function adaptRedis(text: string, addresses: readonly RoleAddress[]): string {
  const served = [...text.matchAll(/^[ \t]*bind[ \t]+(.+)$/gim)].at(-1)?.[1]?.trim();
  if (served === undefined || addresses.length === 0 || /(^|\s)-?(\*|0\.0\.0\.0)(\s|$)/.test(served)) return text;
  return `${text}\n${NOTE}\nbind ${served} ${addresses.map(({ address }) => address).join(" ")}\n`;
}

function adaptCups(text: string, addresses: readonly RoleAddress[]): string {
  const port = /^[ \t]*(?:Listen|Port)[ \t]+(?:\S*:)?(\d+)[ \t]*$/im.exec(text)?.[1] ?? "631";
  const servesAll = /^[ \t]*(Port[ \t]|Listen[ \t]+(\*|0\.0\.0\.0):)/im.test(text);
  const host = (address: string): string => (address.includes(":") ? `[${address}]` : address);
  // Without any "Allow", only this machine may print.
  const open = text.replace(/<Location \/>[\s\S]*?<\/Location>/i, (block) =>
    /^\s*Allow\s/im.test(block) || addresses.length === 0
      ? block
      : block.replace(/<\/Location>$/i, "  Allow @LOCAL\n</Location>"),
  );
  return [
    open,
    NOTE,
    ...(servesAll ? [] : addresses.map(({ address }) => `Listen ${host(address)}:${port}`)),
    "# Clients may call it by the name of the role.",
    "ServerAlias *",
    "# Jobs are on the disk at once, and not up to 30 s later.",
    "DirtyCleanInterval 0",
    "# It does not exit when it is idle.",
    "IdleExitTimeout 0",
    "",
  ].join("\n");
}

const KEA_RETRIES = 60;
const KEA_RETRY_MS = 1_000;

interface KeaSettings {
  readonly Dhcp4?: { "interfaces-config"?: Record<string, unknown> };
}

/**
 * Adapts Kea's configuration to a role. Kea then serves from the role's address, where clients renew their leases
 * wherever the role is. It also retries a socket that cannot be opened at once. Otherwise it would run without
 * receiving requests.
 */
function adaptKea(text: string, addresses: readonly RoleAddress[]): string {
  const settings = JSON.parse(withoutComments(text)) as KeaSettings;
  if (settings.Dhcp4 === undefined) throw new Error("there is no Dhcp4 in it");
  const before = settings.Dhcp4["interfaces-config"] ?? {};
  const named = ((before["interfaces"] as readonly string[] | undefined) ?? []).filter((name) => name !== "*");
  const own = addresses
    .filter(({ address }) => !address.includes(":"))
    .map(({ address, adapter }) => ({ adapter, entry: `${adapter}/${address}` }));
  const others = named.filter((name) => !own.some(({ adapter }) => adapter === name.split("/")[0]));
  const interfaces = [...own.map(({ entry }) => entry), ...others];
  settings.Dhcp4["interfaces-config"] = {
    "service-sockets-max-retries": KEA_RETRIES,
    "service-sockets-retry-wait-time": KEA_RETRY_MS,
    ...before,
    interfaces: interfaces.length === 0 ? ["*"] : interfaces,
  };
  return `${JSON.stringify(settings, null, 2)}\n`;
}

/** Kea allows comments of three kinds, and commas before a closing bracket. Texts in quotes stay as they are. */
function withoutComments(text: string): string {
  return text
    .replace(/("(?:\\.|[^"\\])*")|\/\/.*|#.*|\/\*[\s\S]*?\*\//g, (_all, quoted: string | undefined) => quoted ?? "")
    .replace(/("(?:\\.|[^"\\])*")|,(?=\s*[}\]])/g, (_all, quoted: string | undefined) => quoted ?? "");
}
