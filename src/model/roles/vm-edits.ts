import { invalid } from "../errors.ts";
import type { InputOf } from "../procedures/index.ts";
import { rbdDiskOf } from "../vms/spec.ts";
import type { VmDisk, VmSpec } from "../vms/spec.ts";
import { changedAdapter, DRIVES, existingDisk, onBus, withDisk, withFeatures } from "./vm-plans.ts";
import { withImage, withNetwork } from "./vm-plans.ts";
import type { VmPlan } from "./vm-plans.ts";

/** Turns `vm set` into the new hardware of a VM. All functions throw MusterError MUSTER_INVALID_ARGUMENT. */

/**
 * A change of a VM's hardware. Its `addSharedDisk` is an iscsi:// URL, its `machineType` has a version, and an `iso` of
 * "" empties the drive.
 */
export type VmEdit = Omit<InputOf<"vm set">, "group" | "eject">;

/**
 * Devices that stay keep their names and slots. New ones are of the same kind as the first of the machine.
 *
 * @param kept names that a new disk must not get
 */
export function planChange(vm: string, now: VmSpec, change: VmEdit, newMac: () => string, kept: string[] = []): VmPlan {
  const { addDiskBytes, attachDisk, addSharedDisk, diskBus } = change;
  const ceph = now.disks.find(({ kind }) => kind === "rbd");
  const settings = ceph?.settings ?? {};
  let spec: VmSpec = {
    ...withFeatures(now, change),
    memoryMib: change.memoryMib ?? now.memoryMib,
    processors: change.processors ?? now.processors,
    cpuModel: change.cpuModel ?? now.cpuModel,
    machineType: change.machineType ?? now.machineType,
    firmware: change.firmware ?? now.firmware,
    disks: without(now.disks, "removeDisk", change.removeDisk),
    networks: without(now.networks, "removeNetwork", change.removeNetwork),
  };
  if (spec.hasSecureBoot === true && spec.firmware !== "uefi")
    throw invalid("firmware", "Secure Boot needs --firmware uefi, and BIOS needs --secure-boot no");
  if (change.iso !== undefined) spec = withMedium(spec, change.disk ?? DRIVES[0], change.iso, settings);
  else if (change.disk !== undefined) named(spec.disks, "disk", change.disk);
  if (attachDisk !== undefined) spec = withDisk(spec, existingDisk(attachDisk, settings));
  if (addSharedDisk !== undefined) spec = withDisk(spec, { source: addSharedDisk });
  let plan: VmPlan = { spec: withAdapters(spec, change, newMac), images: [] };
  const home = { vm, pool: ceph && rbdDiskOf(ceph).pool, settings, kept };
  if (addDiskBytes !== undefined) plan = withImage(plan, home, { kind: "empty", sizeBytes: addDiskBytes });
  const added = plan.spec.disks.slice(now.disks.length - Number(change.removeDisk !== undefined));
  const isMeant = (disk: VmDisk): boolean =>
    change.disk === undefined ? added.length === 0 : disk.name === change.disk;
  const disks = plan.spec.disks.map((disk) => {
    if (added.includes(disk)) return onBus(disk, diskBus ?? now.disks[0]?.bus);
    return diskBus !== undefined && isMeant(disk) ? onBus(disk, diskBus) : disk;
  });
  const unknown = change.bootOrder?.find((name) => !disks.some((disk) => disk.name === name));
  if (unknown !== undefined)
    throw invalid(
      "bootOrder",
      `it can boot from ${disks.map(({ name }) => name).join(", ")}, but not from '${unknown}'`,
    );
  return { spec: { ...plan.spec, disks }, images: plan.images.map((image) => ({ ...image, disk: disks.at(-1)! })) };
}

function named<Device extends { readonly name: string }>(all: readonly Device[], field: string, name: string): Device {
  const found = all.find((one) => one.name === name);
  if (found !== undefined) return found;
  throw invalid(field, `the machine has no '${name}'. It has: ${all.map((one) => one.name).join(", ") || "none"}`);
}

function without<Device extends { readonly name: string }>(all: readonly Device[], field: string, name?: string) {
  const gone = name === undefined ? undefined : named(all, field, name);
  return all.filter((one) => one !== gone);
}

function withMedium(spec: VmSpec, name: string, source: string, settings: VmDisk["settings"]): VmSpec {
  const drive = spec.disks.find((disk) => disk.name === name);
  if (drive === undefined && source === "") throw invalid("iso", "the machine has no drive for an installation medium");
  if (drive === undefined ? !DRIVES.some((one) => one === name) : drive.media !== "cdrom")
    throw invalid("disk", `'${name}' is not a CD drive. Give ${DRIVES.join(" or ")}`);
  const others = { ...spec, disks: spec.disks.filter((disk) => disk !== drive) };
  const added = withDisk(others, { name, source, media: "cdrom", settings, bus: drive?.bus });
  if (drive === undefined) return added;
  return {
    ...spec,
    disks: spec.disks.map((one) => (one === drive ? { ...added.disks.at(-1)!, slot: drive.slot } : one)),
  };
}

function withAdapters(spec: VmSpec, change: VmEdit, newMac: () => string): VmSpec {
  const { addNetwork, network, bridge, vlan, trunk, adapterModel } = change;
  if (addNetwork !== undefined && (network ?? bridge) !== undefined)
    throw invalid("addNetwork", "add one adapter or change another, but not both in one command");
  if (addNetwork !== undefined)
    return withNetwork(spec, addNetwork, newMac(), {
      vlan,
      trunk,
      adapterModel: adapterModel ?? spec.networks[0]?.model,
    });
  const names = spec.networks.map(({ name }) => name);
  if (network !== undefined) named(spec.networks, "network", network);
  else if ((bridge ?? vlan ?? trunk) !== undefined && names.length !== 1)
    throw invalid("network", names.length === 0 ? "the machine has no adapter" : `give one of ${names.join(", ")}`);
  const networks = spec.networks.map((one) => (one.name === (network ?? one.name) ? changedAdapter(one, change) : one));
  return { ...spec, networks };
}
