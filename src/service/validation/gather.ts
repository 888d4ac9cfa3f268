import { createHash, randomUUID } from "node:crypto";
import { open, readdir, readFile, rm, stat, statfs } from "node:fs/promises";
import { availableParallelism, hostname, machine as architecture, release, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { build } from "../../model/version.ts";
import { monotonicMs, withinMs } from "../../platform/clock.ts";
import { ASKING, findOtherHolder } from "../../platform/network/duplicates.ts";
import { isInstalled, runTool } from "../../platform/run.ts";
import { unwatchedMultipathDisks } from "./multipath.ts";
import { dataBeside } from "./role-data.ts";
import { adapterWith } from "./rules/facts.ts";
import type { AdapterFacts, Fact, HostFacts, HostValues, RoleData } from "./rules/facts.ts";
import { SYNC_WORST_MAX_MS } from "./rules/storage.ts";

/** Reads the facts of this machine. It changes nothing, except for a temporary file in the state directory. */

export interface Place {
  /** The state directory. It need not exist yet. */
  readonly directory: string;
  readonly linkAddresses: readonly string[];
  /** The node property Watchdog; "" = none. */
  readonly watchdog: string;
  /** The data of the roles that can run here; absent = there is no cluster. */
  readonly roleData?: readonly RoleData[];
}

const LIMIT_MS = 10_000;
const SYNC_WRITES = 21;
const SYNC_BLOCK_BYTES = 4_096;
/** Programs, with their Debian packages. */
const REQUIRED = { corosync: "corosync", ip: "iproute2", nft: "nftables", openssl: "openssl" };

/** The result of `find`, or why there is none. */
export function attempt<Value>(find: () => Value | Promise<Value>, limitMs = LIMIT_MS): Promise<Fact<Value>> {
  const found = Promise.resolve()
    .then(find)
    .then(
      (value) => ({ value }),
      (error: Error) => ({ problem: error.message.replace(/\.$/, "") }),
    );
  return withinMs(found, limitMs, { problem: `there was no answer within ${limitMs / 1_000} s` });
}

/** Everything except the clock, which only another machine can judge. */
export async function gatherFacts({
  directory,
  linkAddresses,
  watchdog,
  roleData = [],
}: Place): Promise<Omit<HostFacts, "clock">> {
  const adapters = once(readAdapters);
  const packages = once(readPackages);
  const finders: { [Key in Exclude<keyof HostValues, "clock">]: () => Promise<HostValues[Key]> } = {
    system: readSystem,
    identities: readIdentities,
    linkAddresses: async () => linkAddresses,
    adapters,
    otherHolders: async () => findHolders(await adapters(), linkAddresses),
    missingPackages: async () => Object.entries(REQUIRED).flatMap(([name, from]) => (isInstalled(name) ? [] : [from])),
    packages,
    pendingReboot: whyReboot,
    isTimeSynchronized: async () => (await output("timedatectl", "show", "-p", "NTPSynchronized")).includes("=yes"),
    enabledUnits,
    flushesRuleset: async () => /^\s*flush ruleset/m.test(await textOf("/etc/nftables.conf")),
    updaters: async () => readUpdaters((await packages()).versions),
    stateDirectory: () => describeDirectory(directory),
    dataBesideState: () => dataBeside(directory, roleData),
    unwatchedMultipathDisks,
    syncLatency: () => measureSync(directory),
    watchdog: async () =>
      watchdog === ""
        ? null
        : { device: watchdog, isPresent: (await stat(watchdog).catch(() => null))?.isCharacterDevice() === true },
  };
  const facts = Object.entries(finders).map(async ([key, find]) => [key, await attempt<unknown>(find)]);
  return Object.fromEntries(await Promise.all(facts)) as HostFacts;
}

function once<Value>(find: () => Promise<Value>): () => Promise<Value> {
  let found: Promise<Value> | undefined;
  return () => (found ??= find());
}

function unlessMissing<Value>(absent: Value): (error: NodeJS.ErrnoException) => Value {
  return (error) => {
    if (error.code !== "ENOENT") throw error;
    return absent;
  };
}

/** "" if the file does not exist. A file that cannot be read is an error. */
const textOf = (path: string): Promise<string> => readFile(path, "utf8").catch(unlessMissing(""));
const namesIn = (path: string): Promise<string[]> => readdir(path).catch(unlessMissing([]));
const exists = (path: string): Promise<boolean> => stat(path).then(() => true, unlessMissing(false));

async function output(program: string, ...args: readonly string[]): Promise<string> {
  if (!isInstalled(program)) throw new Error(`${program} is not installed`);
  const { code, output: text, errors } = await runTool(program, args, LIMIT_MS);
  if (code !== 0) throw new Error(`${program} failed: ${errors}`);
  return text;
}

async function readSystem(): Promise<HostValues["system"]> {
  return {
    hostName: hostname().split(".")[0]!,
    architecture: architecture(),
    kernel: release(),
    release: /^PRETTY_NAME="?([^"\n]*)/m.exec(await textOf("/etc/os-release"))?.[1] ?? "Linux",
    build,
    processors: availableParallelism(),
    memoryBytes: totalmem(),
  };
}

async function readIdentities(): Promise<HostValues["identities"]> {
  const digest = (text = ""): string =>
    text.trim() === "" ? "" : createHash("sha256").update(`muster ${text.trim().toLowerCase()}`).digest("hex");
  return {
    machineId: digest(await textOf("/etc/machine-id")),
    initiatorName: digest(/^\s*InitiatorName=(.*)/m.exec(await textOf("/etc/iscsi/initiatorname.iscsi"))?.[1]),
    hostNqn: digest(await textOf("/etc/nvme/hostnqn")),
    hostId: digest(await textOf("/etc/nvme/hostid")),
  };
}

interface IpLink {
  readonly ifname: string;
  readonly mtu: number;
  readonly flags: readonly string[];
  readonly link_type: string;
  readonly address?: string;
  readonly addr_info: readonly { readonly local: string; readonly prefixlen: number; readonly dynamic?: true }[];
}

/** Node's own list has neither the MTU nor adapters without a carrier. */
async function readAdapters(): Promise<AdapterFacts[]> {
  const links = JSON.parse(await output("ip", "-json", "address", "show")) as readonly IpLink[];
  return links
    .filter((link) => link.addr_info.length > 0)
    .map((link) => ({
      name: link.ifname,
      mtu: link.mtu,
      hardwareAddress: link.link_type === "ether" ? link.address! : null,
      hasCarrier: link.flags.includes("LOWER_UP"),
      addresses: link.addr_info.map((one) => ({
        address: one.local,
        length: one.prefixlen,
        isDynamic: one.dynamic === true,
      })),
    }));
}

async function findHolders(
  adapters: readonly AdapterFacts[],
  addresses: readonly string[],
): Promise<HostValues["otherHolders"]> {
  const find = async (address: string): Promise<string | null> => {
    const adapter = adapterWith(adapters, address);
    if (adapter?.hasCarrier !== true) throw new Error("no working adapter has it");
    if (address.includes(":") || adapter.hardwareAddress === null) throw new Error("only IPv4 on Ethernet is probed");
    const signal = AbortSignal.timeout(LIMIT_MS);
    const holder = await findOtherHolder(adapter.name, adapter.hardwareAddress, address, signal, ASKING);
    // Linux answers for its addresses on all its adapters.
    return adapters.some(({ hardwareAddress }) => hardwareAddress === holder) ? null : holder;
  };
  return Object.fromEntries(await Promise.all(addresses.map(async (one) => [one, await attempt(() => find(one))])));
}

async function readPackages(): Promise<HostValues["packages"]> {
  const listing = await output("dpkg-query", "-W", "-f", "${db:Status-Status} ${binary:Package} ${Version}\n");
  const rows = listing
    .trim()
    .split("\n")
    .map((line) => line.split(" ") as [string, string, string]);
  const unfinished = rows.filter(([status]) => !["installed", "config-files", "not-installed"].includes(status));
  const hasJournal = (await namesIn("/var/lib/dpkg/updates")).some((name) => /^\d+$/.test(name));
  return {
    versions: Object.fromEntries(rows.filter(([status]) => status === "installed").map((row) => [row[1], row[2]])),
    unfinished: [
      ...unfinished.map(([status, name]) => `${name} is ${status}`),
      ...(hasJournal ? ["it is running or was interrupted"] : []),
    ],
  };
}

async function whyReboot(): Promise<string | null> {
  if (await exists("/run/reboot-required")) return "/run/reboot-required exists";
  // A container has no kernels at all.
  const kernels = (await namesIn("/boot")).filter((name) => name.startsWith("vmlinuz-"));
  const isRemoved = kernels.length > 0 && !(await exists(`/lib/modules/${release()}`));
  return isRemoved ? `the modules of the running kernel ${release()} are no longer installed` : null;
}

async function enabledUnits(): Promise<string[]> {
  const targets = (await namesIn("/etc/systemd/system")).filter((name) => name.endsWith(".wants"));
  return (await Promise.all(targets.map((name) => namesIn(`/etc/systemd/system/${name}`)))).flat();
}

async function readUpdaters(installed: Readonly<Record<string, string>>): Promise<HostValues["updaters"]> {
  const settings = "unattended-upgrades" in installed ? await output("apt-config", "dump") : "";
  const setting = (name: string): string | undefined => new RegExp(`^${name} "(.*)";$`, "mi").exec(settings)?.[1];
  // Without systemd, cron runs the same script as the timer.
  const isScheduled =
    (await enabledUnits()).includes("apt-daily-upgrade.timer") || !(await exists("/run/systemd/system"));
  const upgradesUnattended =
    isScheduled &&
    setting("APT::Periodic::Enable") !== "0" &&
    (setting("APT::Periodic::Unattended-Upgrade") ?? "0") !== "0";
  const files = (await namesIn("/etc/needrestart/conf.d"))
    .filter((name) => name.endsWith(".conf"))
    .map((name) => `/etc/needrestart/conf.d/${name}`);
  const hasException = (await Promise.all(files.map(textOf))).some((text) => /^[^#\n]*muster.*=>? *0/m.test(text));
  return {
    upgradesUnattended,
    rebootsUnattended:
      upgradesUnattended && /^(true|yes|on|1)$/i.test(setting("Unattended-Upgrade::Automatic-Reboot") ?? ""),
    restartsMuster: "needrestart" in installed && !hasException,
  };
}

/** The directory, or the one in which it would be created. */
async function nearest(directory: string): Promise<string> {
  return (await exists(directory)) ? directory : nearest(dirname(directory));
}

async function describeDirectory(path: string): Promise<HostValues["stateDirectory"]> {
  const existing = await nearest(path);
  const { bavail, bsize } = await statfs(existing);
  // Of file systems that are mounted over each other, the last one counts.
  const types = await output("findmnt", "--noheadings", "--output", "FSTYPE", "--target", existing);
  return { path, fileSystem: types.trim().split("\n").at(-1)!.trim(), freeBytes: bavail * bsize };
}

/** Writes that hang occupy one of Node's few threads, so there is one measurement at a time. */
let measuring: Promise<HostValues["syncLatency"]> | null = null;

function measureSync(directory: string): Promise<HostValues["syncLatency"]> {
  measuring ??= timeWrites(directory).finally(() => (measuring = null));
  const limitMs = 3 * SYNC_WORST_MAX_MS;
  return withinMs(measuring, limitMs, { medianMs: null, worstMs: limitMs });
}

async function timeWrites(directory: string): Promise<HostValues["syncLatency"]> {
  const path = join(await nearest(directory), `.muster-validate-${randomUUID()}`);
  const file = await open(path, "wx", 0o600);
  const times: number[] = [];
  try {
    await rm(path);
    const untilMs = monotonicMs() + SYNC_WORST_MAX_MS;
    while (times.length < SYNC_WRITES && monotonicMs() < untilMs) {
      const begunMs = monotonicMs();
      await file.write(Buffer.alloc(SYNC_BLOCK_BYTES, 1));
      await file.datasync();
      times.push(monotonicMs() - begunMs);
    }
  } finally {
    await file.close();
  }
  times.sort((left, right) => left - right);
  return { medianMs: times[times.length >> 1]!, worstMs: times.at(-1)! };
}
