import type { ClusterDocument, RoleDocument } from "../../model/cluster-document.ts";
import { FILE_VERSION } from "../../model/cluster-file/entries.ts";
import type {
  ClusterFile,
  DiskEntry,
  ExportedFile,
  RoleEntry,
  VmEntry,
  VolumeEntry,
} from "../../model/cluster-file/entries.ts";
import { readerOf } from "../../model/replicas/postgresql.ts";
import { CORE_ADDRESS, CORE_GROUP } from "../../model/roles/core-roles.ts";
import { newDiskOf } from "../../model/roles/workloads.ts";
import { HIDDEN } from "../../model/secrets.ts";
import type { Sliced } from "../../model/sliced.ts";
import { NetworkRole } from "../../model/states.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { describeDocument } from "../documents/document.ts";
import { bagWithUnits, withUnits } from "../documents/units.ts";
import { findAlert } from "../state/alerts.ts";
import { allDisks } from "../state/disks.ts";
import { compareText } from "../state/order.ts";
import { allPools } from "../state/pools.ts";
import type { ClusterState } from "../state/state.ts";
import { sharedVolumes, usersOfVolume } from "../state/volumes.ts";
import { backupEntries } from "./backups.ts";
import { diskEntry } from "./disks.ts";
import type { FileFacts } from "./facts.ts";
import { tableOf, unexportedOf, without } from "./implied.ts";
import { compact, hasKeys } from "./planner.ts";
import { poolEntry } from "./pools.ts";
import { roleEntry, workloadOptions } from "./role-export.ts";
import { standbyEntry } from "./standby.ts";
import { vmEntry } from "./vm-options.ts";
import { isOfGuests, volumeEntry } from "./volumes.ts";

/** The cluster as a file, without generated values and without secrets. @param state must not change meanwhile */
export function* exportFile(state: ClusterState, facts: FileFacts): Sliced<ExportedFile> {
  const { roles: stored = {}, ...rest } = describeDocument(state);
  const {
    version: _stored,
    alerts = {},
    ...settings
  } = withUnits(state, { ...rest, networks: networksOf(state, rest) });
  const warnings: string[] = [];
  const disks = new Map(allDisks(state).map((disk) => [disk.name, diskEntry(state, facts, disk)]));
  const { sections, sized } = yield* roleSections(state, facts, stored, disks, warnings);
  const unused = stored[AVAILABLE_STORAGE]?.resources ?? {};
  const listed = [...disks].filter(([name]) => !sized.has(name)).sort(([one], [other]) => compareText(one, other));
  const ofDisks = listed.map(([name, entry]) => {
    const { type = "", properties } = unused[name] ?? {};
    const values = without(properties, ["MountPoint", ...unexportedOf(state, type)]);
    return [name, compact({ ...entry, properties: bagWithUnits(tableOf(state, type), values) })];
  });
  const ofAlerts = Object.entries(alerts).map(([name, alert]) => [
    name,
    findAlert(state, name).to === alert.to ? alert : { ...alert, to: HIDDEN },
  ]);
  const file = compact<ClusterFile>({
    version: FILE_VERSION,
    ...settings,
    address: ownAddressOf(stored[CORE_GROUP]),
    pools: Object.fromEntries(allPools(state).map((pool) => [pool.name, poolEntry(pool, facts, warnings)])),
    disks: Object.fromEntries(ofDisks),
    ...sections,
    backups: backupEntries(state),
    standby: standbyEntry(state),
    alerts: Object.fromEntries(ofAlerts),
  } as const);
  return { file, warnings };
}

/** A new cluster chooses the role of a network by its gateway, so the default of that property is written too. */
function networksOf({ tables: { networks } }: ClusterState, stored: ClusterDocument): ClusterDocument["networks"] {
  const entries = networks.keys().map((id) => {
    const { name } = networks.get(id)!;
    return [name, { properties: { Role: NetworkRole.InternalAndClient, ...stored.networks?.[name]?.properties } }];
  });
  return Object.fromEntries(entries);
}

/** @returns `sized`: the disks that the size of a role or a volume stands for */
function* roleSections(
  state: ClusterState,
  facts: FileFacts,
  stored: Readonly<Record<string, RoleDocument>>,
  disks: ReadonlyMap<string, DiskEntry>,
  warnings: string[],
) {
  const [volumes, roles, vms] = [
    new Map<string, VolumeEntry>(),
    new Map<string, RoleEntry>(),
    new Map<string, VmEntry>(),
  ];
  const sized = new Set<string>();
  const volumeOfRole = new Map(sharedVolumes(state).map(({ name, group }) => [group.name, name]));
  for (const [name, role] of Object.entries(stored)) {
    yield;
    if (name === AVAILABLE_STORAGE || (name === CORE_GROUP && ownAddressOf(role) !== undefined)) continue;
    const volume = volumeOfRole.get(name);
    const asVolume = volume === undefined ? null : volumeEntry(state, volume, role, disks);
    if (asVolume !== null) {
      const { sizeBytes, pool: _any, ...more } = asVolume;
      if (sizeBytes !== undefined) sized.add(volume!);
      const isImplied = isOfGuests(state, volume!) && !hasKeys(more) && usersOfVolume(state, volume!).length > 0;
      if (!isImplied) volumes.set(volume!, asVolume);
      continue;
    }
    const asVm = vmEntry(state, facts, name, role, warnings);
    if (asVm !== null) vms.set(name, asVm);
    else roles.set(name, roleEntry(state, facts, name, role, disks));
    if (roles.get(name)?.sizeBytes !== undefined) sized.add(newDiskOf(name).name);
    if (workloadOptions(name, role)?.compose !== undefined && roles.get(name)?.compose === undefined)
      warnings.push(
        `Role '${name}' is written as resources, because its compose file has other services, or cannot be read here.`,
      );
  }
  for (const [name, { readAddress }] of roles) if (readAddress !== undefined) roles.delete(readerOf(name));
  const sections = {
    volumes: Object.fromEntries(volumes),
    roles: Object.fromEntries(roles),
    vms: Object.fromEntries(vms),
  };
  return { sections, sized };
}

/** The address of the cluster, if its role is as `cluster set-address` makes it. */
function ownAddressOf(role: RoleDocument | undefined): string | undefined {
  const { properties = {}, resources = {}, ...ofRole } = role ?? {};
  const { [CORE_ADDRESS]: address, ...others } = resources;
  const { type: _any, properties: values = {}, ...ofAddress } = address ?? {};
  const extras = { ...ofRole, ...others, ...ofAddress, ...without(properties, ["GroupType"]) };
  const isPlain = !hasKeys(extras) && !hasKeys(without(values, ["Address", "SubnetMask", "PrefixLength"]));
  return isPlain ? (values["Address"] as string | undefined) : undefined;
}
