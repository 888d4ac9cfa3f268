import type { VmDisk } from "../../model/vms/spec.ts";
import { diskDeviceId } from "./devices.ts";
import type { Qmp } from "./qmp.ts";

/** A disk's block node has the disk's name until the disk is moved. So the nodes are found by their devices. */

export interface BlockNode {
  readonly "node-name": string;
  readonly image: {
    readonly "virtual-size": number;
    readonly snapshots?: readonly { readonly name: string; readonly "date-sec": number }[];
  };
}

/** @returns for each disk its node; undefined = it is empty, or QEMU does not have it */
export async function nodesOf(qmp: Qmp, disks: readonly VmDisk[]): Promise<(BlockNode | undefined)[]> {
  const devices = await qmp.execute<{ qdev?: string; inserted?: BlockNode }[]>("query-block");
  // A virtio disk is named by the path of its inner device.
  return disks.map((disk) => devices.find(({ qdev }) => qdev?.split("/").includes(diskDeviceId(disk)))?.inserted);
}

/** @throws Error, as a clause */
export async function nodeOf(qmp: Qmp, disk: VmDisk): Promise<BlockNode> {
  const [node] = await nodesOf(qmp, [disk]);
  if (node === undefined) throw new Error(`the running machine has no disk '${disk.name}'. Restart it first`);
  return node;
}

/** The name of the node that a move adds. Names of disks have no dot. */
export function movedNodeName({ name }: VmDisk, moveId: string): string {
  return `${name}.${moveId}`;
}

export function diskNameOfNode(node: string): string {
  return node.split(".")[0]!;
}
