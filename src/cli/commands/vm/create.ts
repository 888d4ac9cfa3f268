import type { Command as Program } from "commander";
import { machineRequests } from "../../../client/machines.ts";
import { invalid } from "../../../model/errors.ts";
import { readList } from "../../../model/property-lists.ts";
import { monotonicMs } from "../../../platform/clock.ts";
import { changing, timeoutMs, waiting } from "../../common.ts";
import { connect } from "../../connect.ts";
import { talk } from "../../output.ts";
import { settle } from "../../settle.ts";
import { withCephOptions } from "../disk-create-rbd.ts";
import type { CephOptions } from "../disk-create-rbd.ts";
import { bytesOf, carryOut, sizeOf, sourceOf, textOf } from "./request.ts";
import type { Given } from "./request.ts";

type CreateOptions = CephOptions &
  Given<"memory" | "processors" | "cpu" | "machineType" | "volume" | "clusterDisk" | "path" | "rbd" | "size"> &
  Given<"image" | "iso" | "userData" | "networkConfig" | "kernel" | "initrd" | "append" | "preferredOwners"> & {
    readonly [Key in "disk" | "bridge" | "sshKey"]?: readonly string[];
  } & { readonly uefi?: boolean; readonly start: boolean };

type SetOptions = Given<"memory" | "processors" | "cpu" | "iso" | "addSharedDisk" | "attachDisk"> &
  Given<`${"add" | "remove"}${"Disk" | "Network"}`> & { readonly eject?: boolean };

const EXAMPLES = `
Examples:
  muster vm create web --volume vms --image debian.qcow2 --size 20G --ssh-key key.pub --bridge br0
  muster vm create new --volume vms --iso /ClusterStorage/vms/install.iso --size 60G --uefi --bridge br0
  muster vm create db --rbd pool --volume vms --image debian.qcow2 --user-data db.yaml --memory 8G`;

const collect = (word: string, before: readonly string[] = []): string[] => [...before, word];

function withSize(command: Program): Program {
  return command
    .option("--memory <size>", "such as 512M or 4G; a new machine has 1G")
    .option("--processors <number>", "a new machine has 1")
    .option("--cpu <model>", "a named model of QEMU; a new machine has the best that all nodes support")
    .option("--force", "even if some nodes could not run it");
}

export function createCommand(vm: Program): void {
  const command = vm.command("create").argument("<name>").description("Create a virtual machine, and start it");
  withCephOptions(withSize(waiting(command)))
    .option("--volume <name>", "keep its files on this shared volume")
    .option("--cluster-disk <name>", "or on this cluster disk; it then cannot move while it runs")
    .option("--path <directory>", "or below this directory, which all nodes have mounted")
    .option("--rbd <pool>", "create its disks as images in this Ceph pool")
    .option("--size <size>", "of its new disk, such as 20G")
    .option("--image <file>", "its new disk is a copy of this cloud image, qcow2 or raw, on the node that is asked")
    .option("--iso <file>", "insert this installation medium, which all nodes must have")
    .option("--disk <source>", "an existing file or rbd:POOL/IMAGE, with ,format=qcow2|raw; can be repeated", collect)
    .option("--ssh-key <file>", "public keys that cloud-init installs; can be repeated", collect)
    .option("--user-data <file>", "for cloud-init")
    .option("--network-config <file>", "for cloud-init; default: DHCP")
    .option("--bridge <name>", "a network adapter on this bridge; can be repeated", collect)
    .option("--uefi", "boot with UEFI instead of BIOS")
    .option("--machine-type <type>", "q35 (default), pc, or a versioned name")
    .option("--kernel <file>", "boot this Linux kernel directly")
    .option("--initrd <file>", "with --kernel: its initial file system")
    .option("--append <text>", "with --kernel: its command line")
    .option("--preferred-owners <names>", "nodes, best first; with commas")
    .option("--no-start", "leave it off")
    .addHelpText("after", EXAMPLES)
    .action(create);
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const limitMs = timeoutMs(options);
  const { volume, clusterDisk, cephUser, cephConf, uefi, machineType, force, userData, networkConfig } = options;
  const keys = (options.sshKey ?? []).flatMap((file) => textOf("--ssh-key", file).split("\n"));
  const request = machineRequests.create({
    name,
    volume,
    clusterDisk,
    cephUser,
    cephConf,
    uefi,
    machineType,
    force,
    ...sizeOf(options),
    cpuModel: options.cpu,
    path: sourceOf(options.path),
    rbdPool: options.rbd,
    sizeBytes: bytesOf("--size", options.size),
    image: sourceOf(options.image),
    iso: sourceOf(options.iso),
    disks: options.disk?.map(sourceOf),
    bridges: options.bridge,
    sshKeys: keys.map((line) => line.trim()).filter((line) => line !== "" && !line.startsWith("#")),
    userData: userData && textOf("--user-data", userData),
    networkConfig: networkConfig && textOf("--network-config", networkConfig),
    kernel: sourceOf(options.kernel),
    initrd: sourceOf(options.initrd),
    kernelArguments: options.append,
    preferredOwners: options.preferredOwners === undefined ? undefined : readList(options.preferredOwners),
  });
  const client = await connect(options);
  await carryOut(client, request, options);
  if (options.dryRun === true) return;
  if (!options.start) return talk(`To start it: muster vm start ${name}`);
  const { at } = await client.command({ verb: "group.online", group: name });
  const sent = { settled: "online", noun: "role", name, node: null, before: [], at } as const;
  const ended = options.wait === false ? "It is starting" : await settle(client, sent, monotonicMs() + limitMs, talk);
  talk(`${ended}. To see its console: muster vm console ${name}`);
}

export function setCommand(vm: Program): void {
  const command = vm.command("set").argument("<name>").description("Change its hardware, effective at the next start");
  withSize(changing(command))
    .option("--add-disk <size>", "a new, empty disk beside its others")
    .option("--attach-disk <source>", "an existing file or rbd:POOL/IMAGE, with ,format=qcow2|raw")
    .option("--add-shared-disk <disk>", "a virtual disk of Muster's iSCSI target, or an iscsi:// URL")
    .option("--remove-disk <name>", "its data is kept")
    .option("--add-network <bridge>", "an adapter on this bridge")
    .option("--remove-network <name>", "such as net1")
    .option("--iso <file>", "insert this medium")
    .option("--eject", "remove the medium and its drive")
    .addHelpText(
      "after",
      '\nOther settings are properties of its resource: muster resource-type show "Virtual Machine"',
    )
    .action(async (name: string, options: SetOptions) => {
      const { addSharedDisk, removeDisk, addNetwork, removeNetwork, force } = options;
      if (options.eject === true && options.iso !== undefined) throw invalid("--eject", "leave out --iso");
      const change = {
        addSharedDisk,
        removeDisk,
        addNetwork,
        removeNetwork,
        ...sizeOf(options),
        cpuModel: options.cpu,
        addDiskBytes: bytesOf("--add-disk", options.addDisk),
        attachDisk: sourceOf(options.attachDisk),
        iso: options.eject === true ? "" : sourceOf(options.iso),
      };
      if (Object.values(change).every((value) => value === undefined))
        throw invalid("options", "nothing to change was given. See: muster vm set --help");
      await carryOut(await connect(options), machineRequests.set(name, { ...change, force }), options);
    });
}
