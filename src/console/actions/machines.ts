import { machineRequests } from "../../client/machines.ts";
import type { MachineRequest } from "../../client/machines.ts";
import type { MachineOutcome, MachineSnapshot, SnapshotAction } from "../../model/machine-requests.ts";
import { wholeNumber } from "../../model/option-values.ts";
import { writeSize } from "../../model/sizes.ts";
import type { Action, Filled, Input, Outcome, Request } from "./action.ts";
import { namesOf } from "./filling.ts";
import { availableDisks, bytesOf, flag, input, MORE, nameInput, namesIn, nodeNames, select } from "./inputs.ts";
import { pathOf } from "./kinds.ts";
import { slowly } from "./steps.ts";
import { CEPH_INPUTS } from "./storage.ts";

/** Virtual machines. They are started, stopped and migrated by the actions of their roles. */

const MIB = 1024 ** 2;
const PROCESSORS_MAX = 1_024;
const CLOUD_INIT = "Cloud-init";

async function carryOut(request: Filled, { method, path, query, body }: MachineRequest): Promise<Outcome> {
  const options = slowly(request, { query, body });
  const { steps, warnings } = await request.api.call<MachineOutcome>(method, path, options);
  // The warnings were read in the preview.
  return request.isDryRun ? { lines: steps, warnings } : {};
}

function sizeOf({ given }: Filled) {
  const bytes = bytesOf("memory", given["memory"]);
  const { processors } = given;
  return {
    memoryMib: bytes === undefined ? undefined : bytes / MIB,
    processors: processors === undefined ? undefined : wholeNumber(processors, "processors", 1, PROCESSORS_MAX),
    cpuModel: given["cpu"],
    force: given["force"] !== undefined,
  };
}

const memory = input("memory", "Such as 512M or 4G.", { field: "memoryMib", current: "1G" });
const processors = input("processors", "", { current: "1" });
const cpu = input("cpu", "A named model of QEMU.", { label: "Processor model", field: "cpuModel", group: MORE });
const force = flag("force", "Even if some nodes could not run it.", { group: MORE });
const iso = input("iso", "The path of an installation medium that all nodes have.", { label: "ISO image" });
const file = (name: string, hint: string, more: Partial<Input>): Input =>
  input(name, hint, { control: "lines", shownAs: "FILE", group: CLOUD_INIT, ...more });

const PLACES = [
  { value: "volume", label: "Shared volume" },
  { value: "cluster-disk", label: "Cluster disk (no live migration)" },
  { value: "path", label: "Directory that all nodes have mounted" },
];

async function placeInput({ api, values }: Request): Promise<Input> {
  if (values["storage"] === "path") return input("path", "", { label: "Directory", isRequired: true });
  if (values["storage"] === "cluster-disk")
    return select("cluster-disk", "One of Available Storage.", await availableDisks(api));
  const volumes = namesIn(await api.ask("volume list"));
  return select("volume", volumes.length === 0 ? "There is none yet. Add one under Storage." : "", volumes);
}

async function createInputs(request: Request): Promise<Input[]> {
  const list = { control: "names", written: "repeated" } as const;
  const more = { group: MORE };
  return [
    nameInput(),
    memory,
    processors,
    select("storage", "Where its files are kept.", PLACES, { written: "none" }),
    await placeInput(request),
    input("size", "Such as 20G.", { label: "Disk size", field: "sizeBytes" }),
    input("image", "The path of a qcow2 or raw file on this node. The disk is a copy of it.", { label: "Cloud image" }),
    iso,
    input("bridge", "It gets a network adapter on each.", { ...list, label: "Bridges", field: "bridges" }),
    flag("uefi", "Boot with UEFI instead of BIOS.", { label: "UEFI" }),
    file("ssh-key", "Public keys, one on each line.", { label: "SSH keys", field: "sshKeys" }),
    file("user-data", "", {}),
    file("network-config", "Default: DHCP.", { label: "Network configuration" }),
    input("rbd", "Create its disks as images in this pool.", { ...more, label: "Ceph pool", field: "rbdPool" }),
    ...CEPH_INPUTS,
    input("disk", "Files or rbd:POOL/IMAGE.", { ...list, ...more, label: "Existing disks", field: "disks" }),
    cpu,
    input("machine-type", "q35 (default), pc, or a versioned name.", more),
    input("kernel", "Boot this Linux kernel directly.", more),
    input("initrd", "The initial file system of that kernel.", more),
    input("append", "", { ...more, label: "Kernel arguments", field: "kernelArguments" }),
    input("preferred-owners", "Best first.", { ...more, control: "names", options: await nodeNames(request.api) }),
    flag("no-start", "", { ...more, label: "Leave it off" }),
    force,
  ];
}

async function create(request: Filled): Promise<Outcome> {
  const { api, given, isDryRun, report } = request;
  const { name = "", volume, path, image, kernel, initrd } = given;
  report("Creating its disks");
  const outcome = await carryOut(
    request,
    machineRequests.create({
      name,
      volume,
      path,
      image,
      kernel,
      initrd,
      ...sizeOf(request),
      iso: given["iso"],
      uefi: given["uefi"] !== undefined,
      clusterDisk: given["cluster-disk"],
      rbdPool: given["rbd"],
      cephUser: given["ceph-user"],
      cephConf: given["ceph-conf"],
      machineType: given["machine-type"],
      sizeBytes: bytesOf("size", given["size"]),
      disks: namesOf(given["disk"]),
      bridges: namesOf(given["bridge"]),
      sshKeys: given["ssh-key"]?.split("\n").flatMap((line) => line.trim() || []),
      userData: given["user-data"],
      networkConfig: given["network-config"],
      kernelArguments: given["append"],
      preferredOwners: namesOf(given["preferred-owners"]),
    }),
  );
  if (isDryRun) return outcome;
  if (given["no-start"] === undefined) await api.command({ verb: "group.online", group: name });
  return { ...outcome, text: `Created virtual machine '${name}'.`, href: pathOf("vm", name) };
}

async function setInputs({ api, subject }: Request): Promise<Input[]> {
  const { hardware } = await api.ask("vm show", subject);
  const choice = (all: readonly { readonly name: string }[] = []) =>
    ({ control: "select", options: namesIn(all), empty: "" }) as const;
  return [
    { ...memory, current: hardware === null ? undefined : writeSize(hardware.memoryMib * MIB) },
    { ...processors, current: hardware?.processors.toString() },
    { ...cpu, current: hardware?.cpuModel, group: undefined },
    input("add-disk", "The size of a new, empty disk, such as 20G.", { field: "addDiskBytes" }),
    input("attach-disk", "An existing file or rbd:POOL/IMAGE, with ,format=qcow2 or ,format=raw."),
    input("add-shared-disk", "A virtual disk of Muster's iSCSI target, or an iscsi:// URL."),
    input("remove-disk", "Its data is kept.", choice(hardware?.disks)),
    input("add-network", "The bridge of a new adapter."),
    input("remove-network", "", choice(hardware?.networks)),
    iso,
    flag("eject", "Remove the medium and its drive."),
    force,
  ];
}

function set(request: Filled): Promise<Outcome> {
  const { given, subject } = request;
  const change = machineRequests.set(subject, {
    ...sizeOf(request),
    addDiskBytes: bytesOf("add-disk", given["add-disk"]),
    attachDisk: given["attach-disk"],
    addSharedDisk: given["add-shared-disk"],
    removeDisk: given["remove-disk"],
    addNetwork: given["add-network"],
    removeNetwork: given["remove-network"],
    iso: given["eject"] === undefined ? given["iso"] : "",
  });
  return carryOut(request, change);
}

const ofMachine = { kind: "vm", subjects: "one", isSlow: true } as const;

function snapshot(action: SnapshotAction, label: string, about: string): Action {
  const inputs = async ({ api, subject }: Request): Promise<Input[]> => {
    const argument = { written: "argument", isRequired: true } as const;
    if (action === "create") return [input("snapshot", "", { ...argument, label: "Name" })];
    const all = await api.call<readonly MachineSnapshot[]>("GET", machineRequests.snapshots(subject).path);
    return [select("snapshot", all.length === 0 ? "It has none." : "", namesIn(all.toReversed()), argument)];
  };
  return {
    ...ofMachine,
    name: `vm snapshot ${action}`,
    label,
    about,
    isDestructive: action !== "create",
    inputs,
    perform: (request) =>
      carryOut(request, machineRequests.snapshot(request.subject, action, request.given["snapshot"]!)),
  };
}

export const machineActions: readonly Action[] = [
  {
    ...ofMachine,
    subjects: "none",
    name: "vm create",
    label: "Create virtual machine",
    about: "Create a virtual machine with its disks, and start it",
    isFrequent: true,
    inputs: createInputs,
    perform: create,
  },
  {
    ...ofMachine,
    subjects: "none",
    name: "vm import",
    label: "Import from libvirt",
    about: "Take a stopped domain over from libvirt, with its disks where they are",
    isFrequent: true,
    inputs: () => [
      input("xml", "The output of virsh dumpxml.", {
        label: "Domain XML",
        control: "file",
        written: "argument",
        shownAs: "FILE",
        isRequired: true,
      }),
      input("name", "Default: that of the domain."),
      input("path", "Shared storage for its saved memory. Default: the volume of its disks.", { label: "Directory" }),
      cpu,
      force,
    ],
    perform(request) {
      const { xml, name, path, cpu: cpuModel, force: forced } = request.given;
      const body = { xml, name, path, cpuModel, force: forced !== undefined };
      return carryOut(request, { method: "POST", path: "/machine-imports", body });
    },
  },
  {
    ...ofMachine,
    name: "vm set",
    label: "Edit",
    about: "Change its hardware, effective at the next start",
    inputs: setInputs,
    perform: set,
  },
  {
    ...ofMachine,
    name: "vm resize",
    label: "Grow disk",
    about: "Grow a disk of the machine, running or stopped",
    async inputs({ api, subject }) {
      const disks = (await api.ask("vm show", subject)).hardware?.disks.filter(({ media }) => media !== "cdrom");
      return [
        select("disk", "", namesIn(disks ?? [])),
        input("size", "Such as 40G.", { label: "New size", isRequired: true, field: "sizeBytes" }),
      ];
    },
    perform(request) {
      const { size, disk } = request.given;
      return carryOut(request, machineRequests.resize(request.subject, bytesOf("size", size)!, disk));
    },
  },
  snapshot("create", "Take snapshot", "Take a snapshot of all its disks at one instant, running or stopped"),
  snapshot(
    "revert",
    "Revert to snapshot",
    "Return the disks of the stopped machine to a snapshot. Its saved memory is discarded",
  ),
  snapshot("delete", "Delete snapshot", "Delete a snapshot. The disks stay as they are"),
  {
    ...ofMachine,
    isSlow: false,
    name: "vm export",
    label: "Export",
    about: "Download its hardware as libvirt's domain XML",
    async perform({ api, subject, isDryRun }) {
      const { xml } = await api.call<{ readonly xml: string }>("GET", machineRequests.export(subject).path);
      const name = `${subject}.xml`;
      return isDryRun ? { text: `Your browser saves ${name}.` } : { download: { name, text: xml } };
    },
  },
  {
    ...ofMachine,
    isSlow: false,
    name: "vm delete",
    label: "Delete",
    about: "Delete a machine that is off",
    isDestructive: true,
    inputs: () => [flag("delete-files", "Also delete the disks that Muster created for it, with their snapshots.")],
    perform: async (request) => ({
      ...(await carryOut(request, machineRequests.delete(request.subject, "delete-files" in request.given))),
      isGone: true,
    }),
  },
];
