import type { Scan } from "../../client/copy-choice.ts";
import { unusedDisks, whyUnavailable } from "../../client/disk-choice.ts";
import type { Command } from "../../model/commands/index.ts";
import { describeContent } from "../../model/disks.ts";
import type { DisksOfNode, SeenDisk } from "../../model/disks.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import type { FenceTest } from "../../model/fence-test.ts";
import { roundedSize } from "../../model/sizes.ts";
import type { VolumeView } from "../../model/volumes.ts";
import type { Action, Api, Input, Option, Request } from "./action.ts";
import { changed, input, MORE, namesIn, nodeNames, select } from "./inputs.ts";
import { procedureAction } from "./procedures.ts";
import type { ProcedureForms } from "./procedures.ts";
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

const force = { label: "Erase" };
export const CEPH_INPUTS = { "ceph-user": { group: MORE }, "ceph-conf": { group: MORE } };

async function addInputs(inputs: readonly Input[], { api }: Request): Promise<Input[]> {
  const { nodes, disks } = await scan(api);
  const options = unusedDisks(nodes, disks)
    .filter((disk) => whyUnavailable(disk) === null)
    .map(({ id, sightings }) => ({
      value: id,
      label: `${id} (${describe(sightings[0]!)}; seen by ${sightings.map(({ node }) => node).join(", ")})`,
    }));
  const how = options.length === 0 ? "The nodes see no unused disk. Enter" : "Choose a disk, or enter";
  const hint = `${how} its id, its device on a node, or rbd:POOL/IMAGE.`;
  return changed(inputs, { disk: { options, hint }, force, driver: { group: MORE }, ...CEPH_INPUTS });
}

const ENGINES = [
  { value: "drbd", label: "Replicated between two nodes (DRBD)" },
  { value: "rbd", label: "Ceph image" },
];

async function createInputs([name, ...rest]: readonly Input[], { api, values }: Request): Promise<Input[]> {
  const all = [name!, select("storage", "", ENGINES, { written: "none" }), ...rest];
  const isRequired = true;
  if (values["storage"] === "rbd") {
    const own = { rbd: { label: "Pool", isRequired, field: "id" }, size: { isRequired }, ...CEPH_INPUTS };
    return changed(all, { ...own, copy: null, network: null, force: null });
  }
  return changed(all, {
    copy: { options: await devices(api), isRequired },
    network: {
      control: "select",
      options: namesIn(await api.ask("network list")),
      hint: "The only network for the replication. Default: the links.",
    },
    force,
    ...Object.fromEntries(["rbd", "size", ...Object.keys(CEPH_INPUTS)].map((one) => [one, null])),
  });
}

export const diskForms: ProcedureForms = {
  "disk add": { inputs: addInputs },
  "disk create": { inputs: createInputs },
  "disk grow": { isFrequent: true },
  "disk replace": {
    label: "Replace copy",
    isDestructive: true,
    inputs: async (inputs, { api }) =>
      changed(inputs, {
        copy: { label: "New copy", options: await devices(api) },
        from: { label: "Give up the copy on", control: "select", options: await nodeNames(api) },
        force,
      }),
  },
};

const newSize = input("size", "Only for a Ceph image: enlarge it to this size first, such as 20G.");
const ofDisk = { kind: "disk", subjects: "one" } as const;

const diskActions: readonly Action[] = [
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
      return procedureAction("disk grow").perform({ ...request, subject: disk });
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
