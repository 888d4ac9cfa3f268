import { describeVm, describeVms, describeResource, describeResources, levelOf } from "../../../core/index.ts";
import { invalid } from "../../../model/errors.ts";
import type { Command } from "../../../model/inputs.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { PropertyBag } from "../../../model/property-definition.ts";
import { quoteWord } from "../../../model/quote.ts";
import { pendingLines } from "../../../model/restart-pending.ts";
import { hardwareValues, isOwnDisk, planChange } from "../../../model/vm-plans.ts";
import { FILTER_LEVEL, vmValue } from "../../../model/vms.ts";
import type { VmDisk, VmSpec } from "../../../model/vms.ts";
import { VOLUME_ACCESS, volumeNameOf, volumesNamedIn } from "../../../model/volumes.ts";
import type { Work } from "../work.ts";
import { checkNodes, checkNotShared, clusterDisksOf, nodeWithFiles } from "./checks.ts";
import { filesRemain, imageStep, removalCommands } from "./create.ts";
import { whileStopped } from "./disk-lock.ts";
import { findVm, newMac, orderOn, refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";
import { permit, sharedDiskUrl, withdraw } from "./shared-disks.ts";

/** Changes the hardware of a VM. A running one gets it at its next start. @throws MusterError */
export async function changeVm(work: Work, input: InputOf<"vm set">): Promise<ProcedureOutcome> {
  const { group: name, eject, ...changes } = input;
  if (eject === true && changes.iso !== undefined) throw invalid("--eject", "leave out --iso");
  const iso = eject === true ? "" : changes.iso;
  const vm = await findVm(work, name);
  const { hardware: before, resource } = vm;
  const addSharedDisk = changes.addSharedDisk && sharedDiskUrl(work, changes.addSharedDisk);
  const plan = planChange(vm.name, before, { ...changes, addSharedDisk, iso }, () => newMac(work));
  const { spec, images } = plan;
  const [old, values] = [hardwareValues(before), hardwareValues(spec)];
  const changed = Object.entries(values).filter(([key, value]) => String(value) !== String(old[key]));
  if (changed.length === 0) return work.outcome(vm.name, { message: `'${name}' already has these settings.` });
  const privateProperties = { ...Object.fromEntries(changed), ...filterOfNewAdapters(work, vm, spec) };
  const set: Command = { verb: "resource.set", resource, privateProperties };
  await work.rehearse([set], { examine: false });
  checkNotShared(work, spec);
  const mounted = clusterDisksOf(work, vm.name).map((disk) => String(disk.privateProperties["MountPoint"]));
  await checkNodes(work, plan, mounted, changes.force);
  const created = images.map(({ disk }) => disk);
  const attached = onlyIn(spec, before).filter((disk) => !created.includes(disk));
  const files = attached.filter(({ kind }) => kind === "file");
  const node = images.length + files.length > 0 ? nodeWithFiles(work, vm) : work.here;
  await orderOn(work, node, "checkDisks", { disks: files });
  if (images.length > 0) {
    // An existing file must be refused before the recovery can name it.
    await orderOn(work, node, "create", { directory: null, images, dryRun: true });
    await work.recordOperation({
      title: `Add ${created.map(({ source }) => source).join(" and ")} to '${vm.name}'`,
      creates: resource,
      withValue: created[0]!.source,
      recovery: removalCommands(created, null).join("; "),
      isCancellable: true,
    });
  }
  await orderOn(work, node, "create", { directory: null, images, dryRun: work.dryRun });
  for (const image of images) work.step(imageStep(image));
  work.undo(async () => {
    // After a timeout the change may have been made.
    const { hardware } = await findVm(work, name);
    const unused = created.filter(({ source }) => !hardware.disks.some((disk) => disk.source === source));
    await orderOn(work, node, "remove", { directory: null, disks: unused });
  }, filesRemain(created));
  await addVolumes(work, vm, values);
  await permit(work, spec, attached);
  // Disks and Networks are replaced whole, so a change that another request made meanwhile would be lost.
  if (JSON.stringify((await findVm(work, name)).hardware) !== JSON.stringify(before))
    throw refused(`Another request has changed '${vm.name}' meanwhile`);
  if (!work.dryRun) await work.command(set);
  work.keep();
  for (const text of changeSteps(before, spec, changed)) work.step(text);
  await withdraw(work, vm, spec.disks);
  for (const line of pendingLines(describeVm(work.state, name).restartPending)) work.warn(line);
  return work.outcome(vm.name);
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
  return one.disks.filter(({ source }) => !other.disks.some((disk) => disk.source === source));
}

function changeSteps(before: VmSpec, after: VmSpec, changed: readonly (readonly [string, unknown])[]) {
  const adapters = (one: VmSpec, other: VmSpec) =>
    one.networks.filter(({ mac }) => !other.networks.some((network) => network.mac === mac));
  return [
    ...changed.filter(([, value]) => !Array.isArray(value)).map(([key, value]) => `Set ${key} to ${String(value)}`),
    ...onlyIn(before, after).map(({ name, source }) => `Remove ${name}, and keep ${source}`),
    ...onlyIn(after, before).map(({ name, source, slot }) => `Add ${name} in slot ${slot}: ${source}`),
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

/**
 * Deletes a VM that is off, with its role.
 *
 * @param deleteFiles also the disks that Muster created for it, and its directory
 * @throws MusterError
 */
export async function deleteVm(work: Work, name: string, deleteFiles: boolean): Promise<ProcedureOutcome> {
  const vm = await findVm(work, name);
  const { hardware, name: group } = vm;
  const command: Command = { verb: "group.delete", group, force: true };
  const others = describeVms(work.state).flatMap((one) => (one.name === group ? [] : (one.hardware?.disks ?? [])));
  const own = hardware.disks.filter(
    (disk) => deleteFiles && isOwnDisk(group, hardware, disk) && !others.some(({ source }) => source === disk.source),
  );
  const recovery = `muster vm delete ${quoteWord(group)}${deleteFiles ? " --delete-files" : ""}`;
  await whileStopped(work, vm, { title: `Delete the virtual machine '${group}'`, recovery }, async () => {
    await work.rehearse([command], { examine: false });
    const node = deleteFiles ? nodeWithFiles(work, vm) : null;
    if (node !== null && !work.dryRun)
      await orderOn(work, node, "remove", { directory: hardware.stateDirectory, disks: own });
    await withdraw(work, vm, []);
    await work.command(command);
  });
  for (const { source } of own) work.step(`Delete ${source}`);
  work.step(`Delete the role '${group}'`);
  const kept = hardware.disks.filter((disk) => !own.includes(disk) && disk.media === "disk" && disk.kind !== "iscsi");
  if (kept.length > 0) work.warn(`These disks are kept: ${kept.map(({ source }) => source).join(", ")}.`);
  return work.outcome(group);
}
