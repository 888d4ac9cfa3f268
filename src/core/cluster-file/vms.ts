import type { RoleDocument } from "../../model/cluster-document.ts";
import type { FilePath, VmEntry } from "../../model/cluster-file/entries.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { guestVolumeOf } from "../../model/pools/records.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import { planChange } from "../../model/roles/vm-edits.ts";
import { originLines, readOrigin } from "../../model/roles/vm-origin.ts";
import {
  changedAdapter,
  checkVmName,
  DRIVES,
  existingDisk,
  hardwareValues,
  planVm,
  WINDOWS,
} from "../../model/roles/vm-plans.ts";
import { volumePath } from "../../model/storage/volumes.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { VIRTUAL_MACHINE, VM_FEATURES, vmValue } from "../../model/vms/spec.ts";
import type { VmProperty, VmSpec } from "../../model/vms/spec.ts";
import { pendingOfResource } from "../answers/restart-pending.ts";
import { isSame } from "../documents/values.ts";
import { diskNamed } from "../new-roles/places.ts";
import { allPools } from "../state/pools.ts";
import { findResource } from "../state/resolve.ts";
import { volumeNamed } from "../state/volumes.ts";
import { standInDisk } from "./disks.ts";
import { changedValues, compact, hasKeys, optionsOf, requireValues } from "./planner.ts";
import type { Planner } from "./planner.ts";
import { poolNameFor } from "./pools.ts";
import { refuseUnstatedRename } from "./renames.ts";
import { clearUnfinished, isUnfinished, requireFreeDisk } from "./roles.ts";
import { disksByPosition, guestOf, hardDisksOf, vmCreationOf, placeOf } from "./vm-options.ts";

/**
 * The procedures for the section `vms`. Hardware that an entry omits stays as it is, because a guest may not boot
 * without it. These throw MusterError.
 */

type Change = Omit<InputOf<"vm set">, "group">;

/** Guests of one pool share a volume, which grows for each of them. */
const LANE = "vms";

/** Unique in the rehearsal. */
function standInNumber({ steps }: Planner, extra = 0): string {
  return (steps.length * 32 + extra).toString(16).padStart(6, "0");
}

function standInMacs(planner: Planner): () => string {
  let count = 0;
  return () => `02:00:00:${standInNumber(planner, count++).match(/../g)!.join(":")}`;
}

/** A name of the library stands for a path that only the nodes know. */
const asPath = (image: string | undefined): string | undefined => image && (/[/:]/.test(image) ? image : `/${image}`);

export function createVm(planner: Planner, at: FilePath, name: string, entry: VmEntry): void {
  const options = optionsOf("vm create", entry);
  checkVmName(name);
  refuseUnstatedRename(planner, name, entry);
  requireValues(entry);
  const { volume, clusterDisk, path, rbdPool, rehearsal, lane, isThere } = placeFor(planner, entry);
  const disk = clusterDisk && {
    name: clusterDisk.name,
    mountPoint: String(clusterDisk.privateProperties["MountPoint"] || `/srv/${clusterDisk.name}`),
  };
  const parent = volume === undefined ? (disk?.mountPoint ?? path) : volumePath(volume);
  const { spec } = planVm(
    { ...options, name, rbdPool, image: asPath(entry.image), iso: asPath(entry.iso), iso2: asPath(entry.iso2) },
    {
      uuid: `00000000-0000-4000-8000-000000${standInNumber(planner)}`,
      machineType: entry.machineType?.startsWith("pc-")
        ? entry.machineType!
        : entry.machineType === "pc"
          ? "pc-i440fx-7.2"
          : "pc-q35-7.2",
      cpuModel: entry.cpuModel ?? "qemu64",
      stateDirectory: parent === undefined ? null : `${parent}/${name}`,
      isSleepless: true,
      hasHotPlug: true,
      newMac: standInMacs(planner),
    },
  );
  const [group, ...resources] = vmCreationOf(name, spec, disk);
  const { preferredOwners } = entry;
  planner.run(
    at,
    "vm create",
    { ...options, name, start: false, force: planner.options.force },
    {
      rehearsal: [...rehearsal, { ...group, preferredOwners } as Command, ...resources],
      lane,
      probe: isThere && planner.before.groupIdNamed(name) === undefined,
    },
  );
}

/** As `vm create` chooses it. */
function placeFor(planner: Planner, entry: VmEntry) {
  const { state, before } = planner;
  const { volume, path, rbdPool } = entry;
  if (entry.clusterDisk !== undefined) requireFreeDisk(planner, entry.clusterDisk);
  if (volume !== undefined && volumeNamed(state, volume) === undefined)
    throw invalid("volume", `there is no volume '${volume}'. Add it to the section 'volumes'`);
  const clusterDisk = entry.clusterDisk === undefined ? undefined : diskNamed(state, entry.clusterDisk);
  const isThere =
    (volume === undefined || volumeNamed(before, volume) !== undefined) &&
    (!clusterDisk || !!diskNamed(before, clusterDisk.name));
  const given = { volume, clusterDisk, path, rbdPool, rehearsal: [] as Command[], lane: LANE, isThere };
  const isPlaced = (volume ?? clusterDisk ?? path ?? rbdPool) !== undefined;
  const hasPools = allPools(state).length + planner.newPools.length > 0;
  if (entry.pool === undefined && (isPlaced || (entry.sizeBytes ?? entry.image) === undefined || !hasPools))
    return given;
  const name = poolNameFor(planner, entry.pool);
  const pool = state.tables.pools.get(name);
  const ceph = pool === undefined ? planner.file.pools![name]!.rbd : pool.ceph?.pool;
  const inPool = { ...given, lane: `pool ${name}`, isThere: isThere && pool !== undefined };
  if (ceph !== undefined) return { ...inPool, rbdPool: ceph };
  if (isPlaced) throw invalid("pool", "it cannot be combined with another place for the disks");
  const own = guestVolumeOf(name);
  const rehearsal: Command[] = [
    ...(diskNamed(state, own) === undefined ? [standInDisk(own)] : []),
    ...(volumeNamed(state, own) === undefined ? [{ verb: "volume.add", disk: own, name: own } as const] : []),
  ];
  return { ...inPool, volume: own, rehearsal };
}

/** For a machine that exists. @returns false if it must be created first */
export function changeVm(planner: Planner, at: FilePath, name: string, given: VmEntry): boolean {
  const entry = { ...(given.os === "windows" && WINDOWS), ...given };
  const present = planner.role(name);
  if (present === undefined) return false;
  if (isUnfinished(planner, name, present, VIRTUAL_MACHINE)) return (clearUnfinished(planner, at, name), false);
  if (guestOf(present) === undefined)
    throw invalid("name", "its role is not one valid machine. Write it in the section 'roles'");
  const specNow = (): VmSpec => guestOf(planner.role(name))!.spec;
  const set = (change: Change, effect?: string): void => setHardware(planner, at, name, change, effect);
  compareOrigin(planner, at, name, entry, present);
  // A disk cannot be resized while other hardware waits for a restart.
  planDisks(planner, at, name, entry, specNow(), set);
  const changed = hardwareChanges(specNow(), entry);
  if (hasKeys(changed)) set(changed);
  planMedia(planner, name, entry, specNow(), set);
  planAdapters(planner, name, entry, specNow(), set);
  planBuses(entry, specNow(), set);
  return true;
}

function setHardware(planner: Planner, at: FilePath, group: string, change: Change, effect?: string): void {
  const { resource, spec: before } = guestOf(planner.role(group))!;
  const machineType = change.machineType?.startsWith("pc-") ? change.machineType : undefined;
  const edit = { ...change, machineType, iso: change.eject ? "" : asPath(change.iso) };
  const { spec } = planChange(group, before, edit, standInMacs(planner));
  const was = hardwareValues(before);
  const values = hardwareValues(spec);
  const pairs = Object.keys({ ...was, ...values }).map((key) => [key, vmValue(values, key as VmProperty)]);
  const waiting = (): number =>
    pendingOfResource(planner.state, findResource(planner.state, resource)).restartPending?.length ?? 0;
  const count = waiting();
  const rehearsal = [{ verb: "resource.set", resource, privateProperties: Object.fromEntries(pairs) } as const];
  // A later change of the same guest may need the first one.
  const probe = !planner.steps.some((step) => step.at.join() === at.join() || step.at[0] === "volumes");
  planner.run(
    at,
    "vm set",
    { group, ...change, force: planner.options.force },
    { rehearsal, lane: LANE, effect, probe },
  );
  if (waiting() > count) planner.addEffect("it takes effect when the guest is next restarted");
}

/** The options that count only for the creation. */
function compareOrigin(planner: Planner, at: FilePath, name: string, entry: VmEntry, present: RoleDocument): void {
  const { spec, values } = guestOf(present)!;
  const { pool, volume, clusterDisk, path, rbdPool } = entry;
  const created = vmValue(values, "CreatedFiles") as readonly string[];
  const place = placeOf(
    planner.state,
    present,
    spec,
    hardDisksOf(spec).find(({ source }) => created.includes(source)),
  );
  const [moved] = Object.keys(changedValues(place, { pool, volume, clusterDisk, path, rbdPool }));
  if (moved !== undefined && created.length > 0)
    throw invalid(
      moved,
      "its disks are elsewhere, and a file moves no data. " +
        `Correct the key, or first: ${muster`vm move-disk ${name} --help`}`,
    );
  const { image, sshKeys } = readOrigin(values);
  const keys = readOrigin({ CreatedFrom: originLines(entry) }).sshKeys!;
  if (image !== undefined && keys.some((key) => !sshKeys!.includes(key)))
    planner.warn([...at, "sshKeys"], "The guest keeps its keys. These are only for a new one.");
  const fileOf = (one: string): string => one.split("/").at(-1)!;
  if (image !== undefined && entry.image !== undefined && fileOf(image) !== fileOf(entry.image))
    planner.warn(
      [...at, "image"],
      `The guest keeps its disk, which was made from ${image}. An image is only for a new one.`,
    );
}

function hardwareChanges(spec: VmSpec, entry: VmEntry): Change {
  const { memoryMib, processors, cpuModel, machineType, hasSecureBoot } = entry;
  const uefi = hasSecureBoot === true || entry.uefi;
  const features = Object.keys(VM_FEATURES) as (keyof typeof VM_FEATURES & keyof VmEntry)[];
  const family = spec.machineType.startsWith("pc-q35") ? "q35" : "pc";
  return compact({
    ...changedValues(spec, {
      memoryMib,
      processors,
      cpuModel,
      firmware: uefi === undefined ? undefined : uefi ? "uefi" : "bios",
    } as const),
    ...Object.fromEntries(features.map((one) => [one, entry[one] === (spec[one] ?? false) ? undefined : entry[one]])),
    machineType: [family, spec.machineType].includes(machineType!) ? undefined : machineType,
  });
}

type SetHardware = (change: Change, effect?: string) => void;

/** Disks are added and grown. They are distinguished only by their order, so none is ever removed. */
function planDisks(
  planner: Planner,
  at: FilePath,
  group: string,
  entry: VmEntry,
  spec: VmSpec,
  set: SetHardware,
): void {
  const attached = (entry.disks ?? []).map((text) => existingDisk(text, {}).source);
  const own = hardDisksOf(spec).filter(({ source }) => !attached.includes(source));
  const sizes = [
    ...((entry.sizeBytes ?? entry.image) === undefined ? [] : [entry.sizeBytes]),
    ...(entry.addedDisks ?? []),
  ];
  if (own.length > sizes.length && sizes.length > 0) {
    const names = own.map(({ name }) => name).join(", ");
    planner.warn(at, `It keeps its disks ${names}, although the file has fewer. See: muster vm set --help`);
  }
  for (const [position, sizeBytes] of sizes.slice(0, own.length > sizes.length ? 1 : undefined).entries()) {
    const disk = own[position];
    const present = disk && planner.facts.sizes.get(disk.source);
    if (sizeBytes === undefined) continue;
    if (disk === undefined) set({ addDiskBytes: sizeBytes });
    else if (present !== undefined && sizeBytes < present)
      planner.warn(at, `Its disk ${disk.name} keeps its larger size of ${writeSize(present)}.`);
    else if (present !== undefined && sizeBytes > present)
      planner.run(
        at,
        "vm resize",
        { group, disk: disk.name, sizeBytes },
        { lane: LANE, effect: "it cannot shrink again" },
      );
  }
  for (const [position, source] of attached.entries())
    if (!spec.disks.some((one) => one.source === source)) set({ attachDisk: entry.disks![position] });
  for (const { kind, source } of spec.disks)
    if (kind === "iscsi" && ![...attached, ...(entry.sharedDisks ?? [])].includes(source))
      planner.warn(at, `It keeps the shared disk ${source}. See: muster vm set --help`);
  for (const url of entry.sharedDisks ?? []) {
    if (!url.startsWith("iscsi://")) throw invalid("sharedDisks", "write it as iscsi://ADDRESS/TARGET/LUN");
    if (!spec.disks.some(({ source }) => source === url)) set({ addSharedDisk: url });
  }
}

function planBuses({ disks = [], bridges = [], devices = {}, diskBus }: VmEntry, spec: VmSpec, set: SetHardware): void {
  const present = disksByPosition(
    spec,
    disks.map((text) => existingDisk(text, {}).source),
  );
  const names = [...present.keys(), ...bridges.map((_, at) => `net${at}`)];
  const unknown = Object.keys(devices).find((name) => !names.includes(name));
  if (unknown !== undefined) throw invalid(unknown, `the machine has no such device. It has ${names.join(", ")}`);
  for (const [name, { name: disk, bus = "virtio" }] of present) {
    const wanted = devices[name]?.diskBus ?? diskBus ?? bus;
    if (wanted !== bus) set({ disk, diskBus: wanted }, "the guest must have a driver for this bus");
  }
}

function planMedia(planner: Planner, name: string, entry: VmEntry, spec: VmSpec, set: SetHardware): void {
  for (const disk of DRIVES) {
    const source = spec.disks.find((one) => one.name === disk)?.source ?? "";
    const iso = entry[disk];
    if (iso !== undefined && source !== iso && !source.endsWith(`/${iso}`)) set({ disk, iso });
    if (iso === undefined && source !== "" && planner.removes(`the medium ${disk} of ${name}`))
      set({ disk, eject: true });
  }
}

/** An adapter stays on its bridge if the entry still has that, so that the guest keeps its addresses. */
function planAdapters(planner: Planner, name: string, entry: VmEntry, spec: VmSpec, set: SetHardware): void {
  const { bridges, devices = {} } = entry;
  if (bridges === undefined) return;
  const free = [...spec.networks];
  const take = (at: number) => (at < 0 ? undefined : free.splice(at, 1)[0]);
  const kept = bridges.map((bridge) => take(free.findIndex((one) => one.bridge === bridge)));
  for (const [position, bridge] of bridges.entries()) {
    const { vlan, trunk, adapterModel } = { ...entry, ...devices[`net${position}`] };
    const adapter = kept[position] ?? take(0);
    if (adapter === undefined) set({ addNetwork: bridge, vlan, trunk, adapterModel: adapterModel ?? "virtio" });
    else if (!isSame(changedAdapter(adapter, { bridge, vlan, trunk, adapterModel }), changedAdapter(adapter, {})))
      set(
        { network: adapter.name, bridge, vlan, trunk, adapterModel },
        "the guest's connections on this adapter break",
      );
  }
  for (const { name: removeNetwork } of free)
    if (planner.removes(`the adapter ${removeNetwork} of ${name}`))
      set({ removeNetwork }, "the guest loses this adapter");
}

/** Stops and deletes a guest that the file lacks. */
export function removeVm(planner: Planner, name: string, present: RoleDocument): void {
  if (!planner.removes(`virtual machine ${name}`)) return;
  const at = ["vms", name];
  const deleteFiles = planner.erasures.allows("vm", name) || undefined;
  if (present.online !== false)
    planner.send(at, { verb: "group.offline", group: name }, { lane: "", isAwaited: true, effect: "the guest stops" });
  planner.run(
    at,
    "vm delete",
    { group: name, deleteFiles },
    {
      lane: "",
      rehearsal: [{ verb: "group.delete", group: name, force: true }],
      effect: deleteFiles
        ? "ITS DISKS AND SNAPSHOTS ARE ERASED"
        : `its disks are kept, unless you add --erase ${quoteWord(name)}`,
    },
  );
}
