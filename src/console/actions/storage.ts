import type { Scan } from "../../model/storage/copy-choice.ts";
import { unusedDisks, whyUnavailable } from "../../model/storage/disk-choice.ts";
import { describeContent } from "../../model/storage/disks.ts";
import type { DisksOfNode, SeenDisk } from "../../model/storage/disks.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import type { Api, Input, Option, Request } from "./action.ts";
import { changed, MORE, namesIn, nodeNames, select } from "./inputs.ts";
import type { ProcedureForms } from "./procedures.ts";
import { SLOW } from "./steps.ts";

/** The forms of cluster disks and shared volumes. Some inspect the nodes' devices first. */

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

/** The input that chooses the pool; null = there is none to choose. */
export async function poolInput(api: Api): Promise<Partial<Input> | null> {
  const pools = namesIn(await api.ask("pool list"));
  return pools.length > 1 ? select("pool", "", pools) : null;
}

const IN_POOL = { value: "pool", label: "In a pool" };
const ENGINES = [
  { value: "drbd", label: "Replicated between two nodes (DRBD)" },
  { value: "rbd", label: "Ceph image" },
];

async function createInputs([name, ...rest]: readonly Input[], { api, values }: Request): Promise<Input[]> {
  const engines = (await api.ask("pool list")).length > 0 ? [IN_POOL, ...ENGINES] : ENGINES;
  const offered = [name!, select("storage", "", engines, { written: "none" }), ...rest];
  const isRequired = true;
  if ((values["storage"] || engines[0]!.value) === IN_POOL.value) {
    const others = Object.fromEntries(["copy", "rbd", "force", ...Object.keys(CEPH_INPUTS)].map((one) => [one, null]));
    return changed(offered, {
      ...others,
      size: { isRequired },
      pool: await poolInput(api),
      nodes: { group: MORE },
      network: { group: MORE },
    });
  }
  const all = changed(offered, { pool: null, nodes: null });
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
  "disk adopt": { label: "Adopt DRBD resource" },
  "disk detach": { label: "Detach", isDestructive: true },
  "disk grow": { isFrequent: true },
  "disk snapshot create": { label: "Take snapshot" },
  "disk snapshot delete": { label: "Delete snapshot", isDestructive: true },
  "disk repair": { label: "Repair file system", isDestructive: true },
  "disk fence-test": {
    label: "Test fencing",
    show: ({ trials }) => ({
      lines: trials.map((one) => `${one.fenced}, fenced by ${one.by}: ${one.outcome}. ${one.detail}`),
    }),
  },
  "disk replace": {
    label: "Replace copy",
    isDestructive: true,
    inputs: async (inputs, { api, subject }) =>
      changed(inputs, {
        copy: {
          label: "New copy",
          options: await (
            (await api.ask("disk list")).some((one) => one.name === subject && one.pool) ? nodeNames : devices
          )(api),
        },
        from: { label: "Give up the copy on", control: "select", options: await nodeNames(api) },
        force,
      }),
  },
};

const deviceInput = async (api: Api) => ({ label: "Devices", options: await devices(api) });

export const poolForms: ProcedureForms = {
  "pool create": {
    inputs: async (inputs, { api }) =>
      changed(inputs, {
        device: await deviceInput(api),
        force,
        rbd: { label: "Pool of Ceph", group: MORE },
        ...CEPH_INPUTS,
        ...Object.fromEntries(
          ["rebuild-after", "rebuild-rate", "overcommit", "verify-days"].map((one) => [one, { group: MORE }]),
        ),
      }),
  },
  "pool add-device": {
    isFrequent: true,
    inputs: async (inputs, { api }) => changed(inputs, { device: await deviceInput(api), force }),
  },
  "pool remove-device": { isDestructive: true },
  "pool erase": { label: "Erase unused volume", isDestructive: true },
};

export const volumeForms: ProcedureForms = {
  "volume add": { isSlow: false },
  "volume move": {
    label: "Move coordinator",
    isFrequent: true,
    isSlow: false,
    inputs: (inputs) => changed(inputs, { to: { label: "Node" } }),
  },
  "volume maintenance": { label: "Drain", isDestructive: true, isSlow: false },
  "volume resume": { label: "Resume", isFrequent: true, isSlow: false },
};
