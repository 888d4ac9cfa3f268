import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { isIPv6 } from "node:net";
import {
  allInterfaces,
  guestAdaptersOf,
  innerHostAt,
  innerHostOfWitness,
  isCeph,
  witnessServerOf,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { devicesWithId } from "../../drivers/storage/devices.ts";
import type { BlockDevice } from "../../drivers/storage/devices.ts";
import { allPathsOf } from "../../drivers/storage/disks/scsi/paths.ts";
import { mountOfPath, mountsOf } from "../../drivers/storage/mounts.ts";
import type { Mount } from "../../drivers/storage/mounts.ts";
import { MusterError } from "../../model/errors.ts";
import { CEPH_TARGET, ROUTES_PER_TARGET_MAX } from "../../model/networks/routes.ts";
import type { Route } from "../../model/networks/routes.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import { ISCSI_PREFIX } from "../../model/vms/spec.ts";
import type { VmNetwork } from "../../model/vms/spec.ts";
import { withinMs } from "../../platform/clock.ts";

/** Asks this machine how it reaches the witness and the storage. Nothing is sent to them. */

const LOOKUP_LIMIT_MS = 3_000;
/** A datagram socket needs a port to choose its route. */
const DISCARD_PORT = 9;

type WitnessSettings = Pick<WitnessRecord, "kind" | "properties">;

/** Empty = not known. */
export async function routesToWitness(state: ClusterState, witness: WitnessSettings): Promise<Route[]> {
  const { kind, properties } = witness;
  if (kind === "disk") return routesToStorage(state, String(properties["Device"]));
  const server =
    kind === "fileShare" ? serverOfMount(mountsOf("self"), String(properties["SharePath"])) : witnessServerOf(witness);
  return server === null ? [] : Promise.all((await resolve(server)).map((address) => routeTo(state, address)));
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT if the witness would fail together with a node or a role */
export async function refuseInnerWitness(state: ClusterState, witness: WitnessSettings): Promise<void> {
  const host =
    innerHostOfWitness(state, witness, []) ?? innerHostOfWitness(state, witness, await routesToWitness(state, witness));
  if (host === null) return;
  throw new MusterError("MUSTER_INVALID_ARGUMENT", {
    field: "witness",
    problem: `it is on ${host.text}, so one failure would take two votes. That is less safe than no witness`,
    next: "Use a machine outside of the cluster, such as a NAS: muster witness set --help",
  });
}

/** Empty = not known. @param devices for callers with many targets, so that sysfs is read once */
export async function routesToStorage(state: ClusterState, target: string, devices?: BlockDevice[]): Promise<Route[]> {
  const toServers = async (servers: readonly string[]): Promise<Route[]> => {
    const routes: Route[] = [];
    // One at a time, because a lookup that hangs occupies a thread that the log needs.
    for (const server of servers.slice(0, ROUTES_PER_TARGET_MAX)) {
      const [address] = await resolve(server);
      if (address === undefined) return [];
      routes.push(await routeTo(state, address));
    }
    return routes;
  };
  if (isCeph(target)) return toServers(cephMonitorsIn(read(target.slice(CEPH_TARGET.length))));
  if (target.startsWith(ISCSI_PREFIX)) return toServers([withoutPort(target.slice(ISCSI_PREFIX.length))]);
  const [device] = devicesWithId(target, devices);
  if (device === undefined) return [];
  const routes = await Promise.all(
    allPathsOf(device)
      .slice(0, ROUTES_PER_TARGET_MAX)
      .map((path) => routeOfPath(state, path)),
  );
  // A hypervisor or a controller may have several paths behind a single device.
  return device.paths.length === 0 && routes[0]?.address === null ? [] : routes;
}

async function routeOfPath(state: ClusterState, path: string): Promise<Route> {
  const [, host, session] =
    /\/(host\d+)\/session(\d+)\//.exec(attempt(() => realpathSync(`/sys/block/${path}`), "")) ?? [];
  const [address] = await resolve(read(`/sys/class/iscsi_connection/connection${session}:0/persistent_address`));
  if (address === undefined) return { address: null, adapter: null };
  const bound = read(`/sys/class/iscsi_host/${host}/netdev`);
  return { ...(await routeTo(state, address)), ...(/^\w/.test(bound) ? { adapter: bound } : {}) };
}

/** The hosts in `mon_host` of a ceph.conf, each once. */
export function cephMonitorsIn(configuration: string): string[] {
  const list = /^[ \t]*mon[ _-]host[ \t]*=([^#\n]*)/m.exec(configuration)?.[1] ?? "";
  const hosts = list.split(/[\s,;"]+/).map((one) => withoutPort(one.replace(/^\[?v[12]:/, "")));
  return [...new Set(hosts)].filter((host) => host !== "");
}

function withoutPort(text: string): string {
  return isIPv6(text) ? text : (/^\[([^\]]+)\]/.exec(text)?.[1] ?? text.replace(/[:/\]].*/, ""));
}

/** The address of the NFS or SMB server of a path; null = it has none. */
export function serverOfMount(mounts: readonly Mount[], path: string): string | null {
  return /(?:^|,)addr=([^,]+)/.exec(mountOfPath(path, mounts)?.options ?? "")?.[1] ?? null;
}

/** The physical adapters below a bridge, bond or VLAN, without the taps of guests; empty = it is none of these. */
export function cablesBelow(adapter: string): string[] {
  return attempt(() => readdirSync(`/sys/class/net/${adapter}`), [])
    .flatMap((entry) => /^lower_(.+)/.exec(entry)?.[1] ?? [])
    .filter((lower) => !existsSync(`/sys/class/net/${lower}/tun_flags`))
    .flatMap((lower) => {
      const below = cablesBelow(lower);
      return below.length === 0 ? [lower] : below;
    })
    .sort()
    .slice(0, ROUTES_PER_TARGET_MAX);
}

/** The network adapters of all virtual machines. */
export function allGuestAdapters(state: ClusterState): VmNetwork[] {
  const { resources } = state.tables;
  return resources.keys().flatMap((id) => guestAdaptersOf(state, resources.get(id)!));
}

async function resolve(server: string): Promise<string[]> {
  if (server === "") return [];
  const found = await withinMs(
    lookup(server, { all: true }).catch(() => []),
    LOOKUP_LIMIT_MS,
    [],
  );
  return [...new Set(found.map(({ address }) => address))].sort().slice(0, ROUTES_PER_TARGET_MAX);
}

async function routeTo(state: ClusterState, address: string): Promise<Route> {
  const source = await sourceFor(address);
  const own = allInterfaces(state).find(({ addresses }) => addresses.some((one) => one.startsWith(`${source}/`)));
  const mac = read("/proc/net/arp")
    .split("\n")
    .find((line) => line.startsWith(`${address} `))
    ?.split(/\s+/)[3];
  const isGuest = mac !== undefined && innerHostAt(state, { address, mac }) !== innerHostAt(state, { address });
  return { address, adapter: own?.adapter ?? null, ...(isGuest ? { mac } : {}) };
}

/** The address that the kernel would send from; null = it has no route. */
function sourceFor(address: string): Promise<string | null> {
  const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
  return new Promise<string | null>((done) => {
    socket.on("error", () => done(null)).on("connect", () => done(socket.address().address));
    socket.connect(DISCARD_PORT, address);
  }).finally(() => socket.close());
}

function read(path: string): string {
  return attempt(() => readFileSync(path, "utf8").trim(), "");
}

/** Devices come and go while they are read. */
function attempt<Value>(get: () => Value, otherwise: Value): Value {
  try {
    return get();
  } catch {
    return otherwise;
  }
}
