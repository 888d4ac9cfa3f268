import { describeResource, describeRunningVm, describeVm } from "../../../core/index.ts";
import { hardwareDigest } from "../../../drivers/qemu/hardware-digest.ts";
import { invalid } from "../../../model/errors.ts";
import type { Command } from "../../../model/inputs.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { planChange } from "../../../model/roles/vm-edits.ts";
import { commonMachineType, hardwareValues } from "../../../model/roles/vm-plans.ts";
import type { VmPlan } from "../../../model/roles/vm-plans.ts";
import { pendingLines } from "../../../model/status/restart-pending.ts";
import { withLiveChanges } from "../../../model/vms/live-changes.ts";
import type { NewImage } from "../../../model/vms/requests.ts";
import { networkLine, vmValue } from "../../../model/vms/spec.ts";
import type { VmDisk, VmProperty, VmSpec } from "../../../model/vms/spec.ts";
import { connectionText } from "../../../model/vms/vlans.ts";
import type { Work } from "../work.ts";
import { checkNodes, checkNotShared, clusterDisksOf, sizesOf, supportOfNodes, warnOfCapacity } from "./checks.ts";
import { filesRemain, imageStep, removalOf } from "./create.ts";
import { changeData } from "./data.ts";
import { refuseDiskMove, refuseMoving, whileStopped } from "./disk-lock.ts";
import { createdFilesOf, unmountedDisksOf, withFiles } from "./files.ts";
import { lockAndDropKeptSnapshots } from "./kept-snapshots.ts";
import { findVm, newMac, orderOn, refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";
import { reserveForChange } from "./pool.ts";
import { untilFollowed, untilUndone } from "./running.ts";
import { permit, sharedDiskUrl, withdraw } from "./shared-disks.ts";
import { addVolumes } from "./volumes.ts";

const KEPT_DISKS_MAX = 20;

/** Changes the hardware of a VM. A running one gets what it can at once, and the rest at its next start. */
export async function changeVm(work: Work, input: InputOf<"vm set">): Promise<ProcedureOutcome> {
  const vm = await findVm(work, input.group);
  const { name, hardware: before, resource } = vm;
  const { spec, images } = await plan(work, vm, input);
  const old = describeResource(work.state, resource).privateProperties;
  const valueIn = (values: PropertyBag, key: string) => vmValue(values, key as VmProperty);
  const bootOrder = (order?: readonly string[]) => order && { BootOrder: order };
  const oldValues = {
    ...hardwareValues(before),
    ...bootOrder(input.bootOrder && (valueIn(old, "BootOrder") as string[])),
  };
  const values = { ...hardwareValues(spec), ...bootOrder(input.bootOrder) };
  const changed = Object.keys({ ...oldValues, ...values })
    .map((key) => [key, valueIn(values, key)] as const)
    .filter(([key, value]) => String(value) !== String(valueIn(oldValues, key)));
  if (changed.length === 0) return work.outcome(name, { message: `'${name}' already has these settings.` });
  const created = images.map(({ disk }) => disk);
  const privateProperties = {
    ...Object.fromEntries(changed),
    ...filterOfNewAdapters(work, vm, spec),
    ...recordOfFiles(work, vm, spec, created),
  };
  const set = { verb: "resource.set", resource, privateProperties, dataMoved: true } as const;
  const reset = {
    ...set,
    privateProperties: Object.fromEntries(Object.keys(privateProperties).map((key) => [key, valueIn(old, key)])),
  };
  await work.rehearse([set], { examine: false });
  checkNotShared(work, spec);
  const mounted = clusterDisksOf(work, name).map((disk) => String(disk.privateProperties["MountPoint"]));
  await checkNodes(work, { spec, images }, mounted, input.force);
  await reserveForChange(work, before, { spec, images });
  const attached = onlyIn(spec, before).filter((disk) => !created.includes(disk));
  const files = attached.filter(({ kind }) => kind === "file");
  const store = async (): Promise<void> => {
    await addVolumes(work, vm, spec);
    await permit(work, spec, attached);
    await storeChange(work, vm, spec, { set, reset });
  };
  const storeWithFiles = () =>
    withFiles(work, vm, async (node) => {
      await orderOn(work, node, "vm.checkDisks", { disks: files });
      await createImages(work, vm, node, images);
      await store();
    });
  for (const image of images) work.step(imageStep(image));
  await lockAndDropKeptSnapshots(work, vm, onlyIn(before, spec));
  if (images.length + files.length === 0) await store();
  else if (unmountedDisksOf(work, vm).length === 0) await storeWithFiles();
  else await whileStopped(work, vm, { name: "vm set" }, storeWithFiles);
  for (const text of changeSteps(before, spec, changed)) work.step(text);
  await withdraw(work, vm, spec.disks);
  for (const line of pendingLines(describeVm(work.state, name).restartPending)) work.warn(line);
  return work.outcome(name);
}

async function plan(work: Work, vm: ValidVm, { eject, ...input }: InputOf<"vm set">): Promise<VmPlan> {
  const { hardware: before } = vm;
  if (eject === true && input.iso !== undefined) throw invalid("--eject", "leave out --iso");
  refuseDiskMove(work, vm);
  const family = before.machineType.startsWith("pc-q35") ? "q35" : "pc";
  const type = input.machineType === "newest" ? family : input.machineType;
  const edit = {
    ...input,
    iso: eject === true ? "" : input.iso,
    addSharedDisk: input.addSharedDisk && sharedDiskUrl(work, input.addSharedDisk),
    machineType: type && commonMachineType(await supportOfNodes(work), type),
  };
  const kept: string[] = [];
  const planned = (): VmPlan => planChange(vm.name, before, edit, () => newMac(work), kept);
  let { spec, images } = planned();
  // A disk that was removed has left its file.
  for (; images.length > 0 && kept.length < KEPT_DISKS_MAX; { spec, images } = planned()) {
    const answer = await work.on(vm.ownerNode ?? work.here, "vm.sizes", { disks: [images[0]!.disk] });
    if ((answer.result ?? 0) === 0) break;
    kept.push(images[0]!.disk.name);
  }
  for (const text of risksOf(before, spec)) work.warn(text);
  return { images, spec };
}

/** Warnings about the hardware changes that may keep the guest from booting. */
function risksOf(before: VmSpec, after: VmSpec): string[] {
  const isOnOtherBus = after.disks.some(
    ({ name, bus, media }) => media === "disk" && before.disks.some((one) => one.name === name && one.bus !== bus),
  );
  const isMeasured = ["hasSecureBoot", "hasTpm", "machineType"] as const;
  return [
    isOnOtherBus && "The guest must already have a driver for the new bus, or it does not find its disks.",
    before.firmware !== after.firmware && "The guest boots only if its disk has a loader for the new firmware.",
    before.machineType.split("-")[1] !== after.machineType.split("-")[1] &&
      "With another chipset, the guest finds its devices at other addresses, and may give its adapters other names.",
    before.hasSecureBoot !== after.hasSecureBoot &&
      "With and without Secure Boot, the firmware has separate boot entries. The guest may need EFI/BOOT/BOOTX64.EFI.",
    before.hasTpm === true &&
      isMeasured.some((key) => before[key] !== after[key]) &&
      "A guest that unlocks its disks with the TPM, as BitLocker does, will ask for its recovery key.",
  ].filter((text) => text !== false);
}

/** A change that the running guest does not take is undone, so that the configuration shows what it has. */
async function storeChange(work: Work, vm: ValidVm, spec: VmSpec, { set, reset }: Record<"set" | "reset", Command>) {
  // Disks and Networks are replaced whole, so a change that another request made meanwhile would be lost.
  const now = await findVm(work, vm.name);
  if (JSON.stringify(now.hardware) !== JSON.stringify(vm.hardware))
    throw refused(`Another request has changed '${vm.name}' meanwhile`);
  const { spec: running, memo } = describeRunningVm(work.state, vm.resource);
  // A guest that was restored has other hardware than the cluster knows, and its node confirms nothing.
  const isKnown = now.state === "Online" && running !== null && memo?.endsWith(hardwareDigest(running)) === true;
  const isAtOnce = isKnown && hardwareDigest(withLiveChanges(running, spec)) !== hardwareDigest(running);
  if (isAtOnce) refuseMoving(work, vm.name);
  if (!work.dryRun) await work.command(set);
  const problem = isAtOnce && !work.dryRun ? await untilFollowed(work, now) : null;
  if (problem === null) return work.keep();
  await work.command(reset);
  await untilUndone(work, now);
  throw refused(`Nothing was changed, because ${problem}. Stop the virtual machine, and repeat the command`);
}

async function createImages(work: Work, vm: ValidVm, node: string, images: readonly NewImage[]): Promise<void> {
  const created = images.map(({ disk }) => disk);
  if (created.length === 0) return;
  // An existing file must be refused before the recovery can name it.
  await orderOn(work, node, "vm.create", { directory: null, images, dryRun: true });
  await warnOfCapacity(work, node, sizesOf(images));
  if (work.dryRun) return;
  await work.recordOperation({
    name: "vm add-disk",
    subject: vm.name,
    values: { sources: created.map(({ source }) => source).join(" and ") },
    creates: vm.resource,
    withValue: created[0]!.source,
    removal: removalOf(created, null),
    removes: created.map(({ source }) => source),
    isCancellable: true,
  });
  await orderOn(work, node, "vm.create", { directory: null, images, dryRun: false });
  work.undo(async () => {
    // After a timeout the change may have been made.
    const { hardware } = await findVm(work, vm.name);
    const unused = created.filter(({ source }) => !hardware.disks.some((disk) => disk.source === source));
    // A cluster disk that was mounted for the change is offline again.
    if (unused.length > 0 && unmountedDisksOf(work, vm).length > 0) return filesRemain(unused);
    return changeData(work, vm.name, node, "remove", { directory: null, disks: unused });
  }, filesRemain(created));
}

/** A disk that is removed from the VM is the user's from then on, who may put another file in its place. */
function recordOfFiles(work: Work, vm: ValidVm, after: VmSpec, created: readonly VmDisk[]): PropertyBag {
  const before = createdFilesOf(work, vm);
  const removed = onlyIn(vm.hardware, after).map(({ source }) => source);
  const CreatedFiles = [...before.filter((one) => !removed.includes(one)), ...created.map(({ source }) => source)];
  return String(CreatedFiles) === String(before) ? {} : { CreatedFiles };
}

/** A new adapter can get the name of a removed one, but not its exemption from the filter. */
function filterOfNewAdapters(work: Work, { hardware, resource }: ValidVm, after: VmSpec): PropertyBag {
  const added = after.networks.filter(({ mac }) => !hardware.networks.some((old) => old.mac === mac));
  const names = vmValue(describeResource(work.state, resource).privateProperties, "UnfilteredNetworks");
  const kept = (names as readonly string[]).filter((name) => !added.some((network) => network.name === name));
  return String(kept) === String(names) ? {} : { UnfilteredNetworks: kept };
}

function onlyIn(one: VmSpec, other: VmSpec): VmDisk[] {
  return one.disks.filter(({ source }) => source !== "" && !other.disks.some((disk) => disk.source === source));
}

function changeSteps(before: VmSpec, after: VmSpec, changed: readonly (readonly [string, unknown])[]) {
  const adapters = (one: VmSpec, other: VmSpec) =>
    one.networks.filter(({ mac }) => !other.networks.some((network) => network.mac === mac));
  const isIn = ({ disks }: VmSpec, { name, media }: VmDisk): boolean =>
    media === "cdrom" && disks.some((one) => one.name === name);
  const gone = before.disks.filter((disk) => disk.kind === "empty" && !isIn(after, disk));
  return [
    ...changed
      .filter(([, value]) => !Array.isArray(value))
      .map(([key, value]) => `Set ${key} to ${String(value)}${key === "Memory" ? " MiB" : ""}`),
    ...changed
      .filter(([key]) => key === "BootOrder")
      .map(([, names]) => `Boot from ${[names].flat().join(", ") || "its disks"} first`),
    ...gone.map(({ name }) => `Remove ${name}`),
    ...after.disks
      .filter(({ name, bus }) => before.disks.some((one) => one.name === name && one.bus !== bus))
      .map(({ name, bus = "virtio" }) => `Connect ${name} by ${bus}`),
    ...after.networks
      .filter((now) => before.networks.some((one) => one.mac === now.mac && networkLine(one) !== networkLine(now)))
      .map((now) => `Change ${now.name}: ${now.model ?? "virtio"} on ${connectionText(now)}`),
    ...onlyIn(before, after).map((disk) =>
      isIn(after, disk) ? `Eject ${disk.source}` : `Remove ${disk.name}, and keep ${disk.source}`,
    ),
    ...onlyIn(after, before).map((disk) =>
      isIn(before, disk) ? `Insert ${disk.source}` : `Add ${disk.name} in slot ${disk.slot}: ${disk.source}`,
    ),
    ...adapters(before, after).map(({ name }) => `Remove ${name}`),
    ...adapters(after, before).map(
      (one) => `Add ${one.name} in slot ${one.slot}: ${one.mac} on ${connectionText(one)}`,
    ),
  ];
}
