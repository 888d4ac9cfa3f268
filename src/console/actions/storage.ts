import { copiesToCreate, copyToReplace } from "../../client/copy-choice.ts";
import type { Scan } from "../../client/copy-choice.ts";
import { commandToAdd, findDisk, unusedDisks, whyUnavailable } from "../../client/disk-choice.ts";
import type { Command, CommandOf } from "../../model/commands/index.ts";
import { describeContent, DISK_DRIVER_NAMES, diskDrivers, FILE_SYSTEMS } from "../../model/disks.ts";
import type { DiskDriverName, DisksOfNode, FileSystem, GrownDisk, SeenDisk } from "../../model/disks.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import type { FenceTest } from "../../model/fence-test.ts";
import { same } from "../../model/identifiers.ts";
import { quoteWord } from "../../model/quote.ts";
import { RBD_PREFIX } from "../../model/rbd.ts";
import { roundedSize } from "../../model/sizes.ts";
import type { VolumeView } from "../../model/volumes.ts";
import type { Action, Api, Filled, Input, Option, Outcome, Request } from "./action.ts";
import { bytesOf, flag, input, MORE, nameInput, namesIn, nodeNames, optionsOf, select } from "./inputs.ts";
import { pathOf } from "./kinds.ts";
import { encoded, planOf, send, SLOW, slowly, until } from "./steps.ts";

/** Cluster disks and shared volumes. These inspect the nodes' devices first, or take several commands. */

async function scan(api: Api): Promise<Scan> {
  const nodes = await api.call<readonly DisksOfNode[]>("POST", "/devices/scan", SLOW);
  return { nodes, disks: await api.ask("disk list") };
}

const describe = ({ sizeBytes, content }: SeenDisk): string =>
  `${roundedSize(sizeBytes)}, holds ${describeContent(content)}`;

/** The devices that could hold a copy, as NODE:DEVICE. */
async function devices(api: Api): Promise<Option[]> {
  const { nodes, disks } = await scan(api);
  return unusedDisks(nodes, disks)
    .flatMap(({ sightings }) => sightings)
    .filter(({ problem }) => problem === null)
    .map((one) => ({ value: `${one.node}:${one.device}`, label: `${one.node}:${one.device} (${describe(one)})` }));
}

const erase = flag("force", "Format it even if it holds data. The data is lost.", { label: "Erase" });
const fileSystem = input("file-system", "Default: ext4.", { control: "select", options: optionsOf(FILE_SYSTEMS) });
export const CEPH_INPUTS: readonly Input[] = [
  input("ceph-user", "Without 'client.'. Default: muster.", { group: MORE }),
  input("ceph-conf", "On the nodes. Default: /etc/ceph/ceph.conf.", { label: "Ceph configuration", group: MORE }),
];

/** Adds the disk. One start formats it, and proves that it can be taken. */
async function addAndFormat(request: Filled, command: CommandOf<"disk.add" | "disk.create">): Promise<Outcome> {
  const { api, isDryRun, report } = request;
  const { name } = command;
  await planOf(api, [command, { verb: "resource.online", resource: name }]);
  const isAdded = command.verb === "disk.add";
  const what = isAdded ? command.id : command.copies.join(" and ");
  const isKept = isAdded && command.uuid !== undefined;
  const unfenced =
    "This disk has no fence. It leaves a lost node only with a fence agent, or a watchdog on a physical node.";
  const warnings = isAdded && !diskDrivers[command.driver].fences ? [unfenced] : [];
  if (isDryRun) return { text: `${what} would be ${isKept ? "added with its file system" : "formatted"}.`, warnings };
  await api.command(command);
  const reaches = async (state: string): Promise<boolean> => {
    const disk = await findDisk(api, name);
    const failure = {
      what: `The disk was added, but it failed. ${disk.reason}`,
      command: `muster why ${quoteWord(name)}`,
    };
    if (disk.state === "Failed" && state === "Online") throw new MusterError("MUSTER_NOT_AS_ASKED", failure);
    return disk.state === state;
  };
  report(isKept ? "Checking the disk" : "Formatting the disk");
  await api.command({ verb: "resource.online", resource: name });
  try {
    await until(() => reaches("Online"));
  } finally {
    await api.command({ verb: "resource.offline", resource: name });
  }
  await until(() => reaches("Offline"));
  return { text: `Added disk '${name}'.`, href: pathOf("disk", name) };
}

function imageOf(id: string, { given }: Filled) {
  const [user, conf] = [given["ceph-user"], given["ceph-conf"]];
  return { id, settings: { ...(user && { user }), ...(conf && { conf }) } };
}

/** @param id of a device, or rbd:POOL/IMAGE */
async function addDisk(request: Filled, id: string): Promise<Outcome> {
  const { api, given } = request;
  const wish = {
    name: given["name"]!,
    disk: id,
    driver: given["driver"] as DiskDriverName | undefined,
    fileSystem: given["file-system"] as FileSystem | undefined,
    force: given["force"] !== undefined,
  };
  if (!id.startsWith(RBD_PREFIX)) return addAndFormat(request, commandToAdd((await scan(api)).nodes, wish));
  const body = imageOf(id, request);
  type Answer = { readonly node: string; readonly problem: string | null; readonly disk: SeenDisk | null };
  const answers = await api.call<readonly Answer[]>("POST", "/rbd-images/scan", { ...SLOW, body });
  if (answers.every(({ problem }) => problem !== null))
    throw invalid("disk", `on ${answers[0]!.node}, ${answers[0]!.problem}`);
  const nodes = answers.map(({ node, disk }) => ({ node, disks: disk === null ? [] : [disk] }));
  const settings = Object.entries(body.settings).map((pair) => pair.join("="));
  return addAndFormat(request, { ...commandToAdd(nodes, wish), settings });
}

async function addInputs({ api }: Request): Promise<Input[]> {
  const { nodes, disks } = await scan(api);
  const options = unusedDisks(nodes, disks)
    .filter((disk) => whyUnavailable(disk) === null)
    .map(({ id, sightings }) => ({
      value: id,
      label: `${id} (${describe(sightings[0]!)}; seen by ${sightings.map(({ node }) => node).join(", ")})`,
    }));
  const hint = `${options.length === 0 ? "The nodes see no unused disk. Enter" : "Choose a disk, or enter"} `;
  return [
    nameInput(),
    input("disk", `${hint}its id, its device on a node, or rbd:POOL/IMAGE.`, {
      written: "argument",
      isRequired: true,
      options,
    }),
    fileSystem,
    erase,
    input("driver", "How a former owner is kept from writing. Default: the safest that the disk supports.", {
      control: "select",
      options: optionsOf(DISK_DRIVER_NAMES),
      group: MORE,
    }),
    ...CEPH_INPUTS,
  ];
}

const ENGINES = [
  { value: "drbd", label: "Replicated between two nodes (DRBD)" },
  { value: "rbd", label: "Ceph image" },
];

async function createInputs({ api, values }: Request): Promise<Input[]> {
  const first = [nameInput(), select("storage", "", ENGINES, { written: "none" })];
  if (values["storage"] === "rbd")
    return [
      ...first,
      input("rbd", "POOL, or POOL/IMAGE.", { label: "Pool", isRequired: true, field: "id" }),
      input("size", "Such as 10G.", { isRequired: true, field: "sizeBytes" }),
      fileSystem,
      ...CEPH_INPUTS,
    ];
  return [
    ...first,
    input("copy", "Two devices on different nodes, as NODE:DEVICE.", {
      label: "Copies",
      control: "names",
      written: "repeated",
      options: await devices(api),
      isRequired: true,
    }),
    input("network", "The only network for the replication. Default: the links.", {
      control: "select",
      options: namesIn(await api.ask("network list")),
    }),
    fileSystem,
    erase,
  ];
}

async function createDisk(request: Filled): Promise<Outcome> {
  const { api, given, isDryRun } = request;
  const { name = "", rbd, network, copy = "" } = given;
  if (rbd === undefined) {
    const force = given["force"] !== undefined;
    const copies = copiesToCreate(await scan(api), copy.split(","), force);
    const rest = { network, force, fileSystem: given["file-system"] as FileSystem | undefined };
    return addAndFormat(request, { verb: "disk.create", name, copies, ...rest });
  }
  const id = RBD_PREFIX + (rbd.includes("/") ? rbd : `${rbd}/${name}`);
  // An image must not be left behind for a name that is taken.
  if ((await api.ask("resource list")).some((one) => same(one.name, name)))
    throw invalid("name", `there is already a resource '${name}'`);
  const body = { ...imageOf(id, request), sizeBytes: bytesOf("size", given["size"]), dryRun: isDryRun };
  await api.call("POST", "/rbd-images", { ...SLOW, body });
  return isDryRun ? { text: `The image ${id} would be created and formatted.` } : addDisk(request, id);
}

const newSize = input("size", "Only for a Ceph image: enlarge it to this size first, such as 20G.");

async function grow(request: Filled, disk: string): Promise<Outcome> {
  const query = { sizeBytes: bytesOf("size", request.given["size"])?.toString() };
  const grown = await request.api.call<GrownDisk>("POST", `/disks/${encoded(disk)}/grow`, slowly(request, { query }));
  return { text: `The file system ${request.isDryRun ? "would fill" : "fills"} ${roundedSize(grown.sizeBytes)}.` };
}

const ofDisks = { kind: "disk", subjects: "none", isFrequent: true, isSlow: true } as const;
const ofDisk = { kind: "disk", subjects: "one" } as const;

const diskActions: readonly Action[] = [
  {
    ...ofDisks,
    name: "disk add",
    label: "Add disk",
    about: "Make a shared disk a cluster disk. An empty one is formatted; an ext4 or XFS file system is kept",
    inputs: addInputs,
    perform: (request) => addDisk(request, request.given["disk"]!),
  },
  {
    ...ofDisks,
    name: "disk create",
    label: "Create disk",
    about: "Create a replicated disk or a Ceph image, format it, and make it a cluster disk",
    inputs: createInputs,
    perform: createDisk,
  },
  {
    ...ofDisk,
    name: "disk grow",
    label: "Grow",
    about: "Use the space that was added to the disk at the storage. Its role keeps running",
    isFrequent: true,
    isSlow: true,
    inputs: () => [newSize],
    perform: (request) => grow(request, request.subject),
  },
  {
    ...ofDisk,
    name: "disk replace",
    label: "Replace copy",
    about: "Replace or rebuild one copy of a replicated disk. Its role keeps running",
    isSlow: true,
    isDestructive: true,
    inputs: async ({ api }) => [
      input("copy", "As NODE:DEVICE. The present device of a copy rebuilds that copy.", {
        label: "New copy",
        options: await devices(api),
        isRequired: true,
      }),
      input("from", "Default: the node of the new copy.", {
        label: "Give up the copy on",
        control: "select",
        options: await nodeNames(api),
      }),
      erase,
    ],
    async perform(request) {
      const { api, given, subject } = request;
      const force = given["force"] !== undefined;
      const disk = await findDisk(api, subject);
      const { node, copy } = copyToReplace(await scan(api), disk, given["copy"]!, given["from"], force);
      await send(request, { verb: "disk.replace", resource: subject, node, copy, force });
      const planned = `The copy on ${node} would be given up, and ${copy} overwritten with the other copy.`;
      return { text: request.isDryRun ? planned : `${copy} is being filled from the other copy.` };
    },
  },
  {
    ...ofDisk,
    name: "disk fence-test",
    label: "Test fencing",
    about: "Prove on an offline disk that the storage refuses the writes of a fenced node. It changes no data",
    isSlow: true,
    async perform(request) {
      const path = `/disks/${encoded(request.subject)}/fence-test`;
      const { summary, trials } = await request.api.call<FenceTest>("POST", path, slowly(request));
      const lines = trials.map((one) => `${one.fenced}, fenced by ${one.by}: ${one.outcome}. ${one.detail}`);
      return { text: summary, lines };
    },
  },
  {
    ...ofDisk,
    name: "disk remove",
    label: "Remove",
    about: "Take an offline disk out of the cluster. Its data stays on it",
    isDestructive: true,
    perform: async (request) => ({
      ...(await send(request, { verb: "resource.delete", resource: request.subject })),
      isGone: true,
    }),
  },
];

async function volumeOf({ api, subject }: Request): Promise<VolumeView> {
  const found = (await api.ask("volume list")).find(({ name }) => name === subject);
  if (found === undefined) throw new MusterError("MUSTER_VOLUME_NOT_FOUND", { name: subject });
  return found;
}

const ofVolume = { kind: "volume", subjects: "one" } as const;

const volumeActions: readonly Action[] = [
  {
    ...ofVolume,
    name: "volume move",
    label: "Move coordinator",
    about: "Move the coordinator of the volume. Its I/O pauses for a moment",
    isFrequent: true,
    inputs: async ({ api }) => [
      input("to", "Default: the best other node.", { label: "Node", control: "select", options: await nodeNames(api) }),
    ],
    perform: async (request) =>
      send(request, { verb: "group.move", group: (await volumeOf(request)).role, node: request.given["to"] }),
  },
  {
    ...ofVolume,
    name: "volume maintenance",
    label: "Start maintenance",
    about: "Stop the roles that use the volume, and unmount it on all nodes",
    isDestructive: true,
    perform: async (request) => send(request, { verb: "resource.offline", resource: (await volumeOf(request)).server }),
  },
  {
    ...ofVolume,
    name: "volume resume",
    label: "Stop maintenance",
    about: "Mount the volume on all nodes, and start its roles again",
    isFrequent: true,
    perform: async (request) => send(request, { verb: "group.online", group: (await volumeOf(request)).role }),
  },
  {
    ...ofVolume,
    name: "volume grow",
    label: "Grow",
    about: "Use the space that was added to the disk of the volume. It stays mounted",
    isSlow: true,
    inputs: () => [newSize],
    async perform(request) {
      const { disk, name } = await volumeOf(request);
      if (disk === null) throw invalid("volume", `'${name}' is not on a cluster disk. It grows with Ceph`);
      return grow(request, disk);
    },
  },
  {
    ...ofVolume,
    name: "volume remove",
    label: "Remove",
    about: "Unmount the volume, and return its disk to Available Storage. Its files are kept",
    isDestructive: true,
    async perform(request) {
      const { api, subject, report } = request;
      const { role } = await volumeOf(request);
      const stop: Command = { verb: "group.offline", group: role };
      const removal: Command = { verb: "volume.remove", volume: subject };
      // A removal that would be refused must not stop the volume.
      const plan = await planOf(api, [stop, removal]);
      if (request.isDryRun) return { plan };
      report("Unmounting the volume");
      await api.command(stop);
      await until(async () => (await api.ask("role show", role)).state === "Offline");
      await api.command(removal);
      return { text: `Removed volume '${subject}'.`, isGone: true };
    },
  },
];

export const storageActions: readonly Action[] = [...diskActions, ...volumeActions];
