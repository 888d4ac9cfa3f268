import { describeVm, describeResource, describeResources, levelOf } from "../../../core/index.ts";
import { invalid } from "../../../model/errors.ts";
import type { Command } from "../../../model/inputs.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { PropertyBag } from "../../../model/property-definition.ts";
import { quoteWord } from "../../../model/quote.ts";
import { pendingLines } from "../../../model/restart-pending.ts";
import { hardwareValues, planChange } from "../../../model/vm-plans.ts";
import type { NewImage } from "../../../model/vm-requests.ts";
import { FILTER_LEVEL, vmValue } from "../../../model/vms.ts";
import type { VmDisk, VmSpec } from "../../../model/vms.ts";
import { VOLUME_ACCESS, volumeNameOf, volumesNamedIn } from "../../../model/volumes.ts";
import type { Work } from "../work.ts";
import { checkNodes, checkNotShared, clusterDisksOf, sizesOf, warnOfCapacity } from "./checks.ts";
import { filesRemain, imageStep, removalCommand } from "./create.ts";
import { whileStopped } from "./disk-lock.ts";
import { createdFilesOf, hasRecords, unmountedDisksOf, withFiles } from "./files.ts";
import { findVm, newMac, orderOn, refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";
import { reserveForChange } from "./pool.ts";
import { permit, sharedDiskUrl, withdraw } from "./shared-disks.ts";

/** Changes the hardware of a VM. A running one gets a medium at once, and the rest at its next start. */
export async function changeVm(work: Work, input: InputOf<"vm set">): Promise<ProcedureOutcome> {
  const { group: name, eject, ...changes } = input;
  if (eject === true && changes.iso !== undefined) throw invalid("--eject", "leave out --iso");
  const iso = eject === true ? "" : changes.iso;
  const vm = await findVm(work, name);
  const { hardware: before, resource } = vm;
  const addSharedDisk = changes.addSharedDisk && sharedDiskUrl(work, changes.addSharedDisk);
  const plan = planChange(vm.name, before, { ...changes, addSharedDisk, iso }, () => newMac(work));
  const { images } = plan;
  const spec = { ...plan.spec, disks: plan.spec.disks.filter(({ kind }) => kind !== "empty" || hasRecords(work)) };
  const [old, values] = [hardwareValues(before), hardwareValues(spec)];
  const changed = Object.entries(values).filter(([key, value]) => String(value) !== String(old[key]));
  if (changed.length === 0) return work.outcome(vm.name, { message: `'${name}' already has these settings.` });
  const created = images.map(({ disk }) => disk);
  const privateProperties = {
    ...Object.fromEntries(changed),
    ...filterOfNewAdapters(work, vm, spec),
    ...recordOfFiles(work, vm, spec, created),
  };
  const set: Command = { verb: "resource.set", resource, privateProperties };
  await work.rehearse([set], { examine: false });
  checkNotShared(work, spec);
  const mounted = clusterDisksOf(work, vm.name).map((disk) => String(disk.privateProperties["MountPoint"]));
  await checkNodes(work, { spec, images }, mounted, changes.force);
  await reserveForChange(work, before, { spec, images });
  const attached = onlyIn(spec, before).filter((disk) => !created.includes(disk));
  const files = attached.filter(({ kind }) => kind === "file");
  const store = async (): Promise<void> => {
    await addVolumes(work, vm, values);
    await permit(work, spec, attached);
    // Disks and Networks are replaced whole, so a change that another request made meanwhile would be lost.
    if (JSON.stringify((await findVm(work, name)).hardware) !== JSON.stringify(before))
      throw refused(`Another request has changed '${vm.name}' meanwhile`);
    if (!work.dryRun) await work.command(set);
    work.keep();
  };
  const storeWithFiles = () =>
    withFiles(work, vm, async (node) => {
      await orderOn(work, node, "checkDisks", { disks: files });
      await createImages(work, vm, node, images);
      await store();
    });
  for (const image of images) work.step(imageStep(image));
  const locking = { title: `Change the disks of '${vm.name}'`, recovery: `muster vm show ${quoteWord(vm.name)}` };
  if (images.length + files.length === 0) await store();
  else if (unmountedDisksOf(work, vm).length === 0) await storeWithFiles();
  else await whileStopped(work, vm, locking, storeWithFiles);
  for (const text of changeSteps(before, spec, changed)) work.step(text);
  await withdraw(work, vm, spec.disks);
  for (const line of pendingLines(describeVm(work.state, name).restartPending)) work.warn(line);
  return work.outcome(vm.name);
}

async function createImages(work: Work, vm: ValidVm, node: string, images: readonly NewImage[]): Promise<void> {
  const created = images.map(({ disk }) => disk);
  if (created.length === 0) return;
  // An existing file must be refused before the recovery can name it.
  await orderOn(work, node, "create", { directory: null, images, dryRun: true });
  await warnOfCapacity(work, node, sizesOf(images));
  if (work.dryRun) return;
  await work.recordOperation({
    title: `Add ${created.map(({ source }) => source).join(" and ")} to '${vm.name}'`,
    creates: vm.resource,
    withValue: created[0]!.source,
    recovery: removalCommand(created, null),
    isCancellable: true,
  });
  await orderOn(work, node, "create", { directory: null, images, dryRun: false });
  work.undo(async () => {
    // After a timeout the change may have been made.
    const { hardware } = await findVm(work, vm.name);
    const unused = created.filter(({ source }) => !hardware.disks.some((disk) => disk.source === source));
    // A cluster disk that was mounted for the change is offline again.
    if (unused.length > 0 && unmountedDisksOf(work, vm).length > 0) return filesRemain(unused);
    return orderOn(work, node, "remove", { directory: null, disks: unused });
  }, filesRemain(created));
}

/** A disk that is removed from the VM is the user's from then on, who may put another file in its place. */
function recordOfFiles(work: Work, vm: ValidVm, after: VmSpec, created: readonly VmDisk[]): PropertyBag {
  if (!hasRecords(work)) return {};
  const before = createdFilesOf(work, vm);
  const removed = onlyIn(vm.hardware, after).map(({ source }) => source);
  const CreatedFiles = [...before.filter((one) => !removed.includes(one)), ...created.map(({ source }) => source)];
  return String(CreatedFiles) === String(before) ? {} : { CreatedFiles };
}

/** A new adapter can get the name of a removed one, but not its exemption from the filter. */
function filterOfNewAdapters(work: Work, { hardware, resource }: ValidVm, after: VmSpec): PropertyBag {
  if (levelOf(work.state) < FILTER_LEVEL) return {};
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
    ...changed.filter(([, value]) => !Array.isArray(value)).map(([key, value]) => `Set ${key} to ${String(value)}`),
    ...gone.map(({ name }) => `Remove ${name}`),
    ...onlyIn(before, after).map((disk) =>
      isIn(after, disk) ? `Eject ${disk.source}` : `Remove ${disk.name}, and keep ${disk.source}`,
    ),
    ...onlyIn(after, before).map((disk) =>
      isIn(before, disk) ? `Insert ${disk.source}` : `Add ${disk.name} in slot ${disk.slot}: ${disk.source}`,
    ),
    ...adapters(before, after).map(({ name }) => `Remove ${name}`),
    ...adapters(after, before).map(({ name, slot, mac, bridge }) => `Add ${name} in slot ${slot}: ${mac} on ${bridge}`),
  ];
}

/** A VM must not start on a node where one of its volumes is not mounted. */
async function addVolumes(work: Work, { name, resource, state }: ValidVm, values: PropertyBag) {
  const accesses = describeResources(work.state).filter(({ group, type }) => group === name && type === VOLUME_ACCESS);
  for (const Volume of volumesNamedIn(values).filter((one) => !accesses.map(volumeNameOf).includes(one))) {
    const own = `${name} volume ${Volume}`;
    work.step(`Create the resource '${own}'`);
    if (work.dryRun) continue;
    const privateProperties = { Volume };
    await work.command({ verb: "resource.create", name: own, group: name, type: VOLUME_ACCESS, privateProperties });
    if (state === "Online") await work.complete({ verb: "resource.online", resource: own });
    const { dependency } = describeResource(work.state, resource);
    const needs = `${dependency === "" ? "" : `${dependency} and `}[${own}]`;
    await work.command({ verb: "resource.depend", resource, dependency: needs });
  }
}
