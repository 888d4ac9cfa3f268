import { describeResource } from "../../../core/index.ts";
import { muster } from "../../../model/text/quote.ts";
import type { VmOrder } from "../../../model/vms/requests.ts";
import { diskLine, whyLocked } from "../../../model/vms/spec.ts";
import type { VmDisk } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { examineDisks } from "./files.ts";
import { findVm, refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";

/** The steps of `vm move-disk` for a VM that is off. Both throw MusterError. */

/** A saved guest is restored with the disks that it was saved with. */
export async function refuseSaved(work: Work, { name }: ValidVm, node: string, order: VmOrder<"examineDisks">) {
  if ((await examineDisks(work, node, order)).isSaved)
    throw refused(`'${name}' is saved. Its disks move while it runs or is off`, muster`vm start ${name}`);
}

/** Makes a complete and durable copy the current file, in one entry of the log. */
export async function switchDisk(work: Work, vm: ValidVm, to: VmDisk): Promise<void> {
  const { resource, hardware } = await findVm(work, vm.name);
  // Without its lock, the guest may have run meanwhile.
  const isLocked = whyLocked(resource, describeResource(work.state, resource).privateProperties) !== null;
  if (!isLocked || JSON.stringify(hardware.disks) !== JSON.stringify(vm.hardware.disks))
    throw refused(`Another request has changed '${vm.name}' meanwhile`);
  const Disks = hardware.disks.map((disk) => diskLine(disk.name === to.name ? to : disk));
  await work.command({ verb: "resource.set", resource, privateProperties: { Disks }, dataMoved: true });
  work.keep();
}
