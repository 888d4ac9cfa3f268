import { execFile } from "node:child_process";
import { readdir, stat } from "node:fs/promises";
import { hostname, machine as architecture, release, uptime } from "node:os";
import { join } from "node:path";
import { ClusterClient } from "../../client/cluster-client.ts";
import { queries } from "../../client/queries.ts";
import type { QueryName } from "../../client/queries.ts";
import type { DurableState } from "../../consensus/database/contract.ts";
import { describeDocument, loadState } from "../../core/index.ts";
import { version } from "../../model/version.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";
import { tail } from "../../platform/file-tail.ts";
import { clusterPaths } from "../../service/directory/cluster-files.ts";
import { ignoreMissing, readEvents } from "./own-files.ts";
import { limited, linesSince, PART_LENGTH_MAX, PART_LIMIT_MS } from "./parts.ts";
import type { BundleRequest } from "./parts.ts";

/**
 * Everything that a support bundle may contain. A source must not print secrets (as `drbdsetup show`, `iscsiadm -m
 * node` and `ps` do), and must not touch cluster disks or volumes (as `df` and `blkid` do).
 */

export interface CollectorOrder extends BundleRequest {
  readonly directory: string;
  readonly node: string;
  readonly clusterId: string;
}

export type Content = ({ readonly text: string } | { readonly json: unknown } | { readonly lines: unknown[] }) & {
  /** The source had more. */
  readonly isTruncated?: boolean;
  /** The source failed after it gave this. */
  readonly problem?: string;
};

export interface Source {
  readonly name: string;
  readonly source: string;
  /** For a log, the end is kept. */
  readonly isLog?: true;
  /** @throws an error with the code ENOENT if the node does not have it */
  readonly read: () => Promise<Content>;
}

const PACKAGES = (
  "muster* corosync* libknet* nftables iproute* systemd openssl samba* ctdb winbind nfs-* krb5* drbd* ceph* " +
  "*multipath* *iscsi* targetcli* nvme-cli sg3?utils lvm2 xfsprogs e2fsprogs resource-agents* fence-agents*"
).split(" ");

const COMMANDS: Readonly<Record<string, string>> = {
  "os-release.txt": "cat /etc/os-release",
  "corosync-version.txt": "corosync -v",
  "corosync-links.txt": "corosync-cfgtool -s",
  "corosync-state.txt": "corosync-cmapctl",
  "addresses.txt": "ip -details -statistics address",
  "routes.txt": "ip route show table all",
  "routing-rules.txt": "ip rule",
  "neighbours.txt": "ip neighbour",
  "listeners.txt": "ss -lntup",
  "firewall.txt": "nft list ruleset",
  "load.txt": "cat /proc/loadavg /proc/meminfo",
  "processes.txt": "ps -eo pid,ppid,user,stat,ni,rss,time,wchan:24,comm",
  "mounts.txt": "cat /proc/self/mountinfo",
  "block-devices.txt": "lsblk -o NAME,MAJ:MIN,SIZE,RO,TYPE",
  "multipath.txt": "multipathd show topology",
  "drbd.txt": "drbdsetup status --verbose --statistics",
};

const QUERIES: readonly QueryName[] = [
  "cluster show",
  "quorum why",
  "lease show",
  "node list",
  "role list",
  "resource list",
  "network list",
  "interface list",
  "disk list",
  "pool list",
  "volume list",
  "operation list",
  "update status",
  "readiness list",
];

const LINES_MAX = 20_000;
const ENTRIES_MAX = 1_000;
const OUTPUT_FILES_MAX = 100;
const OUTPUT_BYTES_MAX = 256 * 1024;

/** The sources of a node, except for the output of roles. */
export function sourcesOf(order: CollectorOrder, database: () => Promise<DurableState>): Source[] {
  const { directory, node, sinceMs } = order;
  const journal = `journalctl --no-pager --utc -o short-iso-precise -n ${LINES_MAX} -S @${Math.floor(sinceMs / 1_000)}`;
  const log = (name: string, line: string): Source => ({ ...command(name, line.split(" "), sinceMs), isLog: true });
  return [
    { name: "versions.json", source: "the collector", read: async () => ({ json: versions() }) },
    command("packages-deb.txt", ["dpkg-query", "-W"], 0, packageLines),
    command("packages-rpm.txt", ["rpm", "-qa", "--qf", "%{NAME}\\t%{VERSION}-%{RELEASE}\\n"], 0, packageLines),
    ...Object.entries(COMMANDS).map(([name, line]) => command(name, line.split(" "))),
    log("journal.log", `${journal} -u muster.service -u muster-nlb.service`),
    // Unlike dmesg, the journal has the messages from before a reset.
    log("kernel-journal.log", `${journal} _TRANSPORT=kernel`),
    log("kernel.log", "dmesg --time-format iso"),
    file("service.log", clusterPaths.serviceLog(directory, node), sinceMs),
    file("corosync.log", clusterPaths.corosyncLog(directory), sinceMs),
    file("nlb.log", join(directory, "nlb", "agent.log"), sinceMs),
    file("corosync.conf", join(clusterPaths.corosync(directory), "corosync.conf"), 0),
    file("members.json", clusterPaths.members(directory), 0),
    ...answers(order, database),
    {
      name: "events.jsonl",
      source: clusterPaths.events(directory, node),
      isLog: true,
      read: async () => {
        const lines = await readEvents(directory, node, sinceMs, LINES_MAX);
        return { lines, isTruncated: lines.length === LINES_MAX };
      },
    },
  ];
}

/** The files with the output of the node's roles, the most recently written first. */
export async function outputSources({ directory, sinceMs }: CollectorOrder): Promise<Source[]> {
  const place = join(directory, "output");
  const names = ((await readdir(place).catch(ignoreMissing)) ?? []).filter((name) => name.endsWith(".log"));
  const files = await Promise.all(
    names.map(async (name) => ({ name, atMs: (await stat(join(place, name)).catch(ignoreMissing))?.mtimeMs ?? -1 })),
  );
  const wanted = files.filter(({ atMs }) => atMs >= sinceMs).sort((a, b) => b.atMs - a.atMs);
  const sources = wanted.map(({ name }) => file(`output/${name}`, join(place, name), sinceMs, OUTPUT_BYTES_MAX));
  if (sources.length <= OUTPUT_FILES_MAX) return sources;
  const problem = `the limit is ${OUTPUT_FILES_MAX} files, and there are ${sources.length}`;
  const rest = { name: "output/others", source: place, read: () => Promise.reject(new Error(problem)) };
  return [...sources.slice(0, OUTPUT_FILES_MAX), rest];
}

/** The cluster as this node sees it: without quorum, nodes disagree. */
function answers({ directory, node, sinceMs }: CollectorOrder, database: () => Promise<DurableState>): Source[] {
  const client = new ClusterClient({ socket: clusterPaths.socket(directory, node) });
  let last: Promise<unknown> = Promise.resolve();
  // One at a time, so that the service has time for its other work.
  const ask = (path: string, query = {}): Promise<unknown> =>
    (last = last.catch(() => null).then(() => client.get(`/v1${path}`, { query, timeoutMs: PART_LIMIT_MS })));
  const recent = (name: string, source: string, query = {}): Source => ({
    name: `${name}.jsonl`,
    source,
    isLog: true,
    read: async () => {
      const lines = (await ask(`/${name}`, { ...query, sinceMs: String(sinceMs), limit: `${ENTRIES_MAX}` })) as [];
      return { lines, isTruncated: lines.length >= ENTRIES_MAX };
    },
  });
  return [
    ...QUERIES.map((name) => ({
      name: `${name.replace(" ", "-")}.json`,
      source: `GET /v1${queries[name].path}`,
      read: async () => ({ json: await ask(queries[name].path) }),
    })),
    recent("audit", "GET /v1/audit"),
    recent("history", "GET /v1/history", { decisions: "true" }),
    {
      name: "configuration.json",
      source: "the node's copy of the Cluster Database, exported",
      read: async () => ({ json: describeDocument(loadState((await database()).rows)) }),
    },
  ];
}

function versions(): object {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  const system = { kernel: release(), machine: architecture(), hostname: hostname(), uptimeSeconds: uptime() };
  return { muster: version, node: process.version, ...system, time: new Date().toISOString(), timeZone };
}

function packageLines(text: string): string {
  const names = PACKAGES.join("|").replaceAll("?", ".").replaceAll("*", "\\S*");
  return (text.match(new RegExp(`^(?:${names})(?::\\w+)?\\t.*\\n`, "gm")) ?? []).join("");
}

function command(name: string, args: readonly string[], sinceMs = 0, select = (text: string) => text): Source {
  const env = { PATH: SYSTEM_PATH, LC_ALL: "C" };
  const read = (): Promise<Content> =>
    new Promise((resolve, reject) => {
      execFile(args[0]!, args.slice(1), { cwd: "/", env, maxBuffer: 4 * PART_LENGTH_MAX }, (error, output, printed) => {
        if (error?.code === "ENOENT") return reject(Object.assign(error, { message: `${args[0]} is not installed` }));
        const text = linesSince(select(output), sinceMs, Date.now());
        if (error === null) return resolve({ text, isTruncated: isFull(args, output) });
        // The last line may be incomplete.
        resolve({ text: text.slice(0, text.lastIndexOf("\n") + 1), problem: printed.trim() || error.message.trim() });
      });
    });
  return { name, source: args.join(" "), read };
}

function isFull(args: readonly string[], output: string): boolean {
  return args[0] === "journalctl" && output.split("\n").length > LINES_MAX;
}

/** The end of a file, continued in its rotated predecessor. */
function file(name: string, path: string, sinceMs: number, bytesMax = PART_LENGTH_MAX): Source {
  const read = async (): Promise<Content> => {
    const newer = await tail(path, bytesMax + 1);
    const older = await tail(`${path}.1`, bytesMax + 1 - newer.length).catch(ignoreMissing);
    // Latin-1 has one character for each byte.
    const whole = Buffer.concat([older ?? Buffer.alloc(0), newer]).toString("latin1");
    const kept = Buffer.from(limited(whole, "end", bytesMax), "latin1").toString();
    const text = linesSince(kept, sinceMs, Date.now());
    return { text, isTruncated: whole.length > bytesMax && text.length === kept.length };
  };
  return { name, source: path, isLog: true, read };
}
