import type { RoleDocument } from "../../model/cluster-document.ts";
import type { DiskEntry, FilePath, VolumeEntry } from "../../model/cluster-file/entries.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { guestVolumeOf } from "../../model/pools/records.ts";
import { outlivesRole, traitsOf } from "../../model/resource-types.ts";
import { COORDINATOR_ROOT } from "../../model/storage/volumes.ts";
import { resourceOfVolume, VOLUME_ROLE_PROPERTIES } from "../commands/volumes.ts";
import { findNetworks } from "../networks/traffic.ts";
import { diskNamed } from "../new-roles/places.ts";
import { allPools } from "../state/pools.ts";
import type { ClusterState } from "../state/state.ts";
import { sharedVolumes, volumeNamed } from "../state/volumes.ts";
import { isPlain, networkNames, newPoolDisk, planSize } from "./disks.ts";
import { resourcesOf, rolesMadeBy } from "./implied.ts";
import type { Implied } from "./implied.ts";
import { compact, entryNamed } from "./planner.ts";
import type { Planner } from "./planner.ts";
import { residueOf } from "./residue.ts";
import { requireFreeDisk } from "./roles.ts";

/** The section `volumes`. */

/** Whether this is the volume for the VMs of a pool. Muster creates and grows that volume automatically. */
export function isOfGuests(state: ClusterState, volume: string): boolean {
  return allPools(state).some(({ name }) => guestVolumeOf(name) === volume);
}

const diskOfVolume = (role: RoleDocument): string | undefined => resourcesOf(role, outlivesRole)[0]?.[0];

/** The role that `volume add` would create for this entry, with the disk that the volume already has. */
export function impliedByVolume(state: ClusterState, name: string, entry: VolumeEntry, present: RoleDocument): Implied {
  const { cephfs, cephUser, cephConf } = entry;
  const disk = cephfs === undefined ? diskOfVolume(present) : undefined;
  const network =
    entry.network &&
    findNetworks(state, entry.network)
      .map(({ id }) => id)
      .join(",");
  const server = resourceOfVolume({ verb: "volume.add", name, disk, cephfs, network, cephUser, cephConf });
  const { group } = server;
  const ofDisk: Command[] = [
    { verb: "resource.move", resource: disk!, group },
    { verb: "resource.set", resource: disk!, privateProperties: { MountPoint: `${COORDINATOR_ROOT}/${name}` } },
  ];
  const commands: Command[] = [
    { verb: "group.create", name: group, properties: VOLUME_ROLE_PROPERTIES },
    ...(disk === undefined ? [server] : [...ofDisk, { ...server, dependency: `[${disk}]` }]),
  ];
  return { role: rolesMadeBy(commands).get(group)!, workload: server.name };
}

/** null = it cannot be written as a volume. @param disks the entries of all disks */
export function volumeEntry(
  state: ClusterState,
  name: string,
  present: RoleDocument,
  disks: ReadonlyMap<string, DiskEntry>,
): VolumeEntry | null {
  const [, { properties: values = {} }] = resourcesOf(present, (type) => traitsOf(type).volume === "serves")[0]!;
  const text = (property: string) => values[property] as string | undefined;
  const disk = diskOfVolume(present);
  const own = disk === name ? disks.get(name)! : {};
  const options = compact<VolumeEntry>({
    ...(isPlain(own) ? { sizeBytes: own.sizeBytes, pool: own.pool } : { disk }),
    cephfs: disk === undefined ? text("CephFileSystem") : undefined,
    network: networkNames(state, values["Network"]),
    cephUser: text("CephUser"),
    cephConf: text("CephConfiguration"),
  });
  if ((disk ?? options.cephfs) === undefined) return null;
  const residue = residueOf(state, impliedByVolume(state, name, options, present), present);
  return residue && { ...options, ...residue };
}

export function planVolume(planner: Planner, at: FilePath, name: string, entry: VolumeEntry): void {
  const { state } = planner;
  const { sizeBytes, pool, cephfs, network, cephUser, cephConf, disk = sizeBytes && name } = entry;
  const present = volumeNamed(state, name);
  if (present !== undefined) {
    const own = diskOfVolume(planner.role(present.group.name)!);
    const isOther = own === undefined ? cephfs === undefined : cephfs !== undefined || !same(entry.disk ?? own, own);
    if (isOther)
      throw invalid(
        "disk",
        "the volume exists on other storage, which cannot be changed. " +
          "For this storage, add a volume with another name",
      );
    return void (own && planSize(planner, at, own, entry));
  }
  const input = { name, disk: disk || undefined, cephfs, network, cephUser, cephConf };
  const add = compact({ verb: "volume.add", ...input } as const);
  if (sizeBytes !== undefined && diskNamed(state, input.disk!) === undefined) {
    const { rehearsal, lane, isPoolThere } = newPoolDisk(planner, input.disk!, entry);
    const sized = { ...input, disk: entry.disk, sizeBytes, pool };
    return planner.run(at, "volume add", sized, { rehearsal: [rehearsal, add], lane, probe: isPoolThere });
  }
  if (input.disk !== undefined) requireFreeDisk(planner, input.disk);
  const effect = sizeBytes === undefined ? undefined : `it gets the existing disk '${disk}', with the data on it`;
  const probe = input.disk === undefined || diskNamed(planner.before, input.disk) !== undefined;
  planner.run(at, "volume add", input, { rehearsal: [add], effect, probe });
}

export function removeVolumes(planner: Planner): void {
  const { volumes } = planner.file;
  for (const { name, group } of sharedVolumes(planner.state)) {
    if (entryNamed(volumes, name) !== undefined) continue;
    const isNamed = planner.options.delete === true && planner.erasures.allows("volume", name);
    if (!isNamed && (volumes === undefined || isOfGuests(planner.state, name) || !planner.removes(`volume ${name}`)))
      continue;
    const at = ["volumes", name];
    const disk = diskOfVolume(planner.role(group.name)!);
    if (isNamed && disk !== undefined) planner.erasures.addDisk(disk);
    const rehearsal = [{ verb: "group.delete", group: group.name, force: true } as const];
    const effect = "it is unmounted on all nodes; its files stay";
    planner.attempt(at, () => planner.run(at, "volume remove", { volume: name }, { lane: "", rehearsal, effect }));
  }
}
