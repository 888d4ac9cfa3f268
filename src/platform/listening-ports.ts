import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";

/** States in the kernel's tables. */
const LISTENS = "0A";
const TAKES_DATAGRAMS = "07";

/** A TCP socket that waits for clients. The number of its inode belongs to no other one. */
export interface ListeningSocket {
  readonly port: number;
  readonly inode: string;
}

/** TCP ports that the processes listen on, in ascending order. What may not be read is left out. */
export function listeningPorts(processIds: readonly number[]): number[] {
  return [...new Set(listeningSockets(processIds).map(({ port }) => port))].sort((a, b) => a - b);
}

/** The sockets behind {@link listeningPorts}. */
export function listeningSockets(processIds: readonly number[]): ListeningSocket[] {
  const sockets = new Set(processIds.flatMap(socketsOf));
  const [first] = processIds;
  if (sockets.size === 0 || first === undefined) return [];
  return allListening(first).filter(({ inode }) => sockets.has(inode));
}

/** The IPv4 addresses to which the processes have bound the TCP port. Empty if a socket has all, or uses IPv6. */
export function boundAddresses(processIds: readonly number[], port: number): string[] {
  const inodes = new Set(
    listeningSockets(processIds).flatMap((socket) => (socket.port === port ? [socket.inode] : [])),
  );
  const addresses = read(`/proc/${processIds[0]}/net/tcp`)
    .split("\n")
    .flatMap((line) => {
      const [, local = "", , , , , , , , inode = ""] = line.trim().split(/\s+/);
      if (!inodes.has(inode)) return [];
      // The kernel prints the address as a number in the byte order of the processor.
      return [new Uint8Array(Uint32Array.of(Number.parseInt(local, 16)).buffer).join(".")];
    });
  return addresses.length < inodes.size || addresses.includes("0.0.0.0") ? [] : [...new Set(addresses)];
}

/** {@link listeningPorts} for many questions at one moment. It reads the tables of each network namespace once. */
export function portSearch(): (processIds: readonly number[]) => number[] {
  // The kernel walks its whole table of connections for each reading, which takes milliseconds even if it is empty.
  const tables = new Map<string, readonly ListeningSocket[]>();
  return (processIds) => {
    const sockets = new Set(processIds.flatMap(socketsOf));
    if (sockets.size === 0) return [];
    const namespace = networkNamespaceOf(processIds[0]!) ?? `of process ${processIds[0]}`;
    const table = tables.get(namespace) ?? allListening(processIds[0]!);
    // An empty one may be that of a process that has just exited.
    if (table.length > 0) tables.set(namespace, table);
    return table.flatMap(({ port, inode }) => (sockets.has(inode) ? [port] : []));
  };
}

function networkNamespaceOf(processId: number): string | null {
  try {
    return readlinkSync(`/proc/${processId}/ns/net`);
  } catch {
    return null;
  }
}

/** The first of the processes that listens on the TCP port in this network namespace; null = none is known to. */
export function processListeningOn(port: number, processIds: readonly number[]): number | null {
  const inodes = allListening("self").flatMap((socket) => (socket.port === port ? [socket.inode] : []));
  if (inodes.length === 0) return null;
  return processIds.find((processId) => socketsOf(processId).some((inode) => inodes.includes(inode))) ?? null;
}

/** The sockets that are still open in any process. */
export function openSockets(sockets: readonly ListeningSocket[]): ListeningSocket[] {
  if (sockets.length === 0) return [];
  const open = new Set(allListening("self").map(({ inode }) => inode));
  return sockets.filter(({ inode }) => open.has(inode));
}

/** True when a process on this machine receives datagrams at the port, whatever the address. */
export function takesDatagrams(port: number): boolean {
  return ["udp", "udp6"].some((table) => socketsIn("self", table, TAKES_DATAGRAMS).some((one) => one.port === port));
}

/** Whether a process on this machine listens on the TCP port, at any address. */
export function isListenedOn(port: number): boolean {
  return allListening("self").some((socket) => socket.port === port);
}

/** The TCP ports that a process on this machine listens on, at any address. */
export function listenedPorts(): Set<number> {
  return new Set(allListening("self").map(({ port }) => port));
}

function allListening(processId: number | "self"): ListeningSocket[] {
  return ["tcp", "tcp6"].flatMap((table) => socketsIn(processId, table, LISTENS));
}

/** TCP ports on which something listens at all addresses, so that no other program can. Does not block the thread. */
export async function wildcardPorts(): Promise<ReadonlySet<number>> {
  const tables = ["tcp", "tcp6"].map((table) => readFile(`/proc/self/net/${table}`, "latin1").catch(() => ""));
  const listeners = (await Promise.all(tables)).join("").matchAll(new RegExp(`: 0+:(\\w{4}) 0+:0000 ${LISTENS} `, "g"));
  return new Set([...listeners].map(([, port]) => Number.parseInt(port!, 16)));
}

function socketsIn(processId: number | "self", table: string, wanted: string): ListeningSocket[] {
  return read(`/proc/${processId}/net/${table}`)
    .split("\n")
    .slice(1)
    .flatMap((line) => {
      const [, local = "", , state, , , , , , inode = ""] = line.trim().split(/\s+/);
      return state === wanted ? [{ port: Number.parseInt(local.split(":")[1] ?? "", 16), inode }] : [];
    });
}

function socketsOf(processId: number): string[] {
  let descriptors: string[];
  try {
    descriptors = readdirSync(`/proc/${processId}/fd`);
  } catch {
    return [];
  }
  return descriptors.flatMap((descriptor) => {
    try {
      const inode = /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${processId}/fd/${descriptor}`))?.[1];
      return inode === undefined ? [] : [inode];
    } catch {
      // Closed meanwhile.
      return [];
    }
  });
}

function read(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
