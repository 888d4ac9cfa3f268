import type { DiskEntry, FilePath } from "../../model/cluster-file/entries.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { inExtents } from "../../model/pools/records.ts";
import { newDiskOf } from "../../model/roles/workloads.ts";
import { AVAILABLE_STORAGE, copiesOf, diskDrivers, diskOf } from "../../model/storage/disks.ts";
import type { FileSystem } from "../../model/storage/disks.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { ADOPTED_FROM } from "../../model/storage/plain-drbd.ts";
import { RBD_PREFIX } from "../../model/storage/rbd.ts";
import { muster } from "../../model/text/quote.ts";
import { roundedSize, writeSize } from "../../model/text/sizes.ts";
import { describePool } from "../answers/pools.ts";
import { findNetworks, listedNetworks } from "../networks/traffic.ts";
import { diskNamed, roleOfResource } from "../new-roles/places.ts";
import { placeCopies } from "../pools/placement.ts";
import { ledgerOf } from "../state/disk-copies.ts";
import { allDisks } from "../state/disks.ts";
import { allPools, contentsOf, poolOfDisk } from "../state/pools.ts";
import type { ClusterState } from "../state/state.ts";
import type { FileFacts } from "./facts.ts";
import { compact, entryNamed } from "./planner.ts";
import type { Planner } from "./planner.ts";
import { poolNameFor } from "./pools.ts";

/** The section `disks`, and the disks that `size` gives to a role or a volume. */

function sizeOf(state: ClusterState, facts: FileFacts, disk: ResourceRecord): number | undefined {
  const spec = diskOf(disk)!;
  return poolOfDisk(state, spec)?.disks[spec.id]?.sizeBytes ?? facts.sizes.get(spec.id);
}

/** The names of the networks in a stored list of ids. */
export function networkNames(state: ClusterState, list: unknown): string | undefined {
  const names = listedNetworks(state, String(list ?? "")).map(({ name }) => name);
  return names.length === 0 ? undefined : names.join(",");
}

/** Where its copies are is the pool's choice, and is left out. */
export function diskEntry(state: ClusterState, facts: FileFacts, disk: ResourceRecord): DiskEntry {
  const spec = diskOf(disk)!;
  const { id, driver, settings } = spec;
  const pool = poolOfDisk(state, spec);
  const sizeBytes = pool && sizeOf(state, facts, disk);
  const fileSystem = disk.privateProperties["FileSystem"] === "xfs" ? "xfs" : undefined;
  const network = networkNames(state, settings["network"]);
  if (sizeBytes !== undefined)
    return compact({ sizeBytes, pool: allPools(state).length > 1 ? pool!.name : undefined, network, fileSystem });
  if (ledgerOf(state, id).outside !== undefined && settings[ADOPTED_FROM]) return { drbd: settings[ADOPTED_FROM] };
  if (diskDrivers[driver].isReplicated) return compact({ copies: copiesOf(disk), network, fileSystem });
  const ceph = { cephUser: settings["user"], cephConf: settings["conf"] };
  return compact({ disk: id, fileSystem, ...(diskDrivers[driver].isCephImage ? ceph : { driver }) });
}

/** Whether `size` alone would create this disk. */
export function isPlain({ sizeBytes, pool: _any, ...rest }: DiskEntry): boolean {
  return sizeBytes !== undefined && Object.keys(rest).length === 0;
}

/** A disk for the rehearsal, in the place of one that only the nodes can make. */
export function standInDisk(name: string): Command {
  return { verb: "disk.add", name, id: `planned:${name.replaceAll(/[^\w-]/g, "_")}`, driver: "scsi" };
}

export interface NewPoolDisk {
  readonly rehearsal: Command;
  /** The disks of one pool are placed one after the other, because each takes space. */
  readonly lane: string;
  readonly isPoolThere: boolean;
}

interface Sized {
  readonly sizeBytes?: number | undefined;
  readonly pool?: string | undefined;
  readonly fileSystem?: FileSystem | undefined;
}

/** @throws MusterError if there is no such pool, or it lacks the space */
export function newPoolDisk(planner: Planner, name: string, wanted: Sized, preferred?: readonly string[]): NewPoolDisk {
  const { state } = planner;
  const poolName = poolNameFor(planner, wanted.pool);
  const pool = state.tables.pools.get(poolName);
  const lane = `pool ${poolName}`;
  const isGrowing = planner.steps.some(({ at }) => at[0] === "pools" && at[1] === poolName);
  if (pool === undefined || pool.ceph !== undefined || isGrowing || pool.members.some(({ isNew }) => isNew))
    return { rehearsal: standInDisk(name), lane, isPoolThere: pool?.ceph !== undefined };
  const sizeBytes = inExtents(wanted.sizeBytes!);
  const nodes = placeCopies(state, contentsOf(state, pool), sizeBytes, [...(preferred ?? [])]);
  if (nodes === null) {
    const space = `space for a disk of ${roundedSize(describePool(state, poolName).availableBytes!)}`;
    throw invalid("size", `pool '${poolName}' has only ${space} then. See: ${muster`pool show ${poolName}`}`);
  }
  return { rehearsal: { verb: "disk.allocate", name, pool: poolName, sizeBytes, nodes }, lane, isPoolThere: true };
}

/** Grows a disk to the size of its entry. It never shrinks, and stays in its pool. */
export function planSize(planner: Planner, at: FilePath, name: string, { sizeBytes, pool }: Sized): void {
  const { state, facts } = planner;
  const disk = diskNamed(state, name);
  const present = disk && sizeOf(state, facts, disk);
  if (disk === undefined || present === undefined || sizeBytes === undefined) return;
  const own = poolOfDisk(state, diskOf(disk)!);
  if (pool !== undefined && pool !== own?.name)
    throw invalid(
      "pool",
      `the disk '${disk.name}' is not in this pool, and applying a file never moves data. ` +
        "Leave out the key 'pool'",
    );
  if (inExtents(sizeBytes) < present)
    planner.warn([...at, "sizeBytes"], `The disk '${disk.name}' keeps its larger size of ${writeSize(present)}.`);
  if (sizeBytes <= present) return;
  const input = { resource: disk.name, sizeBytes };
  const isLocal = own !== undefined && own.ceph === undefined;
  const rehearsal: Command[] = isLocal ? [{ verb: "disk.resize", ...input }] : [];
  planner.run(at, "disk grow", input, { rehearsal, probe: !isLocal, effect: "it cannot shrink again" });
}

export function planDisk(planner: Planner, at: FilePath, name: string, entry: DiskEntry): void {
  const { state } = planner;
  const disk = diskNamed(state, name);
  if (disk === undefined) return createDisk(planner, at, name, entry);
  const { id, driver, settings } = diskOf(disk)!;
  const { deviceIds } = planner.facts;
  const isOther = (word: string, ids: readonly string[], prefix = ""): boolean => {
    const found = deviceIds.get(word);
    // A path that no node resolves now is not known to be another device.
    if (found === undefined && word.slice(prefix.length).startsWith("/")) return false;
    return !ids.some((one) => same(one, word) || one === prefix + found);
  };
  const image = entry.rbd && RBD_PREFIX + (entry.rbd.includes("/") ? entry.rbd : `${entry.rbd}/${name}`);
  const differences = {
    disk: entry.disk !== undefined && isOther(entry.disk, [id]),
    copies: entry.copies?.some((word) => isOther(word, copiesOf(disk), `${nodeOfCopy(word)}:`)),
    drbd: entry.drbd !== undefined && entry.drbd !== settings[ADOPTED_FROM],
    rbd: image !== undefined && image !== id && entry.renamedFrom === undefined,
    network:
      entry.network !== undefined &&
      findNetworks(state, entry.network)
        .map(({ name: one }) => one)
        .join(",") !== networkNames(state, settings["network"]),
    driver: (entry.driver ?? driver) !== driver,
    fileSystem: entry.fileSystem !== undefined && entry.fileSystem !== (disk.privateProperties["FileSystem"] ?? "ext4"),
  };
  const [key] = Object.entries(differences).find(([, differs]) => differs === true) ?? [];
  if (key !== undefined)
    throw invalid(
      key,
      `the disk exists with another value, and a file never replaces it. See: ${muster`disk show ${name}`}`,
    );
  // A pool rebuilds a lost copy elsewhere, which does not make the file wrong.
  const nodes = copiesOf(disk).map(nodeOfCopy);
  if (entry.nodes?.some((node) => !nodes.some((one) => same(one, node))))
    planner.warn([...at, "nodes"], `Its copies stay on ${nodes.join(" and ")}. See: muster disk replace --help`);
  planSize(planner, at, name, entry);
}

function createDisk(planner: Planner, at: FilePath, name: string, entry: DiskEntry): void {
  const { drbd, renamedFrom: _none, properties: _later, ...given } = entry;
  if (drbd !== undefined) {
    const [other] = Object.keys(given);
    if (other !== undefined) throw invalid(other, "it cannot be combined with the key 'drbd'");
    return planner.run(
      at,
      "disk adopt",
      { name, drbd },
      { rehearsal: [standInDisk(name)], probe: true, lane: "devices" },
    );
  }
  const { disk, driver, ...rest } = given;
  const { fileSystem, cephUser, cephConf, ...ofCreation } = rest;
  const hasDevices = (disk ?? entry.copies) !== undefined;
  const force = hasDevices && planner.erasures.allows("disk", name) ? true : undefined;
  // Such a step opens every device exclusively for a moment, which can make the formatting of another one fail.
  const inTurn = hasDevices && { lane: "devices" };
  const effect = force && "all that is on it is erased";
  const options = { rehearsal: [standInDisk(name)], probe: true, effect, ...inTurn };
  if (disk !== undefined) {
    const [other] = Object.keys(ofCreation);
    if (other !== undefined) throw invalid(other, "it is for a new disk, and 'disk' names an existing one");
    return planner.run(at, "disk add", { name, disk, driver, fileSystem, cephUser, cephConf, force }, options);
  }
  if (driver !== undefined) throw invalid("driver", "it needs the key 'disk'");
  if (hasDevices || entry.rbd !== undefined) return planner.run(at, "disk create", { name, ...rest, force }, options);
  const { rehearsal, lane, isPoolThere } = newPoolDisk(planner, name, entry, entry.nodes);
  planner.run(at, "disk create", { name, ...rest }, { rehearsal: [rehearsal], lane, probe: isPoolThere });
}

/** Whether `size` has made this disk for a role that is deleted, perhaps by an earlier run. */
function isOfErasedRole({ state, file, options, erasures }: Planner, disk: string): boolean {
  const role = disk.slice(0, -newDiskOf("").name.length);
  const isGone =
    state.groupIdNamed(role) === undefined && entryNamed({ ...file.roles, ...file.vms }, role) === undefined;
  return options.delete === true && newDiskOf(role).name === disk && isGone && erasures.allows("role", role);
}

/** The disks that no role has then, and that the file lacks. Those of pools are removed only by erasing them. */
export function removeDisks(planner: Planner): void {
  const { state, file } = planner;
  for (const disk of allDisks(state)) {
    const { name } = disk;
    if (roleOfResource(state, name) !== AVAILABLE_STORAGE || entryNamed(file.disks, name) !== undefined) continue;
    const erase = poolOfDisk(state, diskOf(disk)!) === undefined ? undefined : true;
    if (erase && isOfErasedRole(planner, name)) planner.erasures.addDisk(name);
    if (!(erase ? planner.erases("disk", name) : file.disks !== undefined && planner.removes(`disk ${name}`))) continue;
    const effect = erase ? "ALL ITS DATA AND SNAPSHOTS ARE ERASED" : "its data stay on it";
    const at = ["disks", name];
    planner.attempt(at, () => planner.run(at, "disk remove", { resource: name, erase }, { lane: "", effect }));
  }
}
