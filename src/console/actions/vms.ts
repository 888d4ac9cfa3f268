import { writeList } from "../../model/properties/lists.ts";
import { WINDOWS } from "../../model/roles/vm-plans.ts";
import { writeSize } from "../../model/text/sizes.ts";
import type { ImageView } from "../../model/vms/images.ts";
import { vmPath } from "../../model/vms/paths.ts";
import type { VmSnapshot } from "../../model/vms/requests.ts";
import type { Action, Api, Input, Option, Request } from "./action.ts";
import { availableDisks, changed, MORE, namesIn, optionsOf, select } from "./inputs.ts";
import type { ProcedureForm, ProcedureForms } from "./procedures.ts";
import { CEPH_INPUTS } from "./storage.ts";

/** The forms of virtual machines. They are started, stopped and migrated by the actions of their roles. */

const MIB = 1024 ** 2;
const more = { group: MORE };
const cloudInit = { group: "Cloud-init" };

const PLACES: readonly Option[] = [
  { value: "volume", label: "Shared volume" },
  { value: "cluster-disk", label: "Cluster disk (no live migration)" },
  { value: "path", label: "Directory that all nodes have mounted" },
];

const IN_POOL = { value: "pool", label: "Pool" };
const IN_CEPH = { value: "rbd", label: "Ceph pool" };
const MEMORY_HINT = "Such as 512M or 4G.";
const BUSES = {
  options: [
    { value: "virtio", label: "Virtio" },
    { value: "sata", label: "SATA" },
  ],
};
const MODELS = {
  options: [
    { value: "virtio", label: "Virtio" },
    { value: "e1000e", label: "Intel e1000e" },
  ],
};
const FEATURES = {
  "secure-boot": "hasSecureBoot",
  tpm: "hasTpm",
  "local-clock": "hasLocalClock",
  "hyper-v": "hasHyperV",
} as const;
const VLANS = {
  vlan: { hint: "The VLAN of its untagged frames, from 1 to 4094." },
  trunk: { hint: "The VLANs that the guest may tag itself, such as 10,20-29." },
};

/** The bridges of the nodes that answer. One that some of them lack names the others. */
async function bridgeOptions(api: Api): Promise<Option[]> {
  const nodes = (await api.ask("node list")).filter(({ information }) => information !== null);
  const all = nodes.flatMap(({ name, information }) => information!.bridges.map((bridge) => ({ name, bridge })));
  return [...Map.groupBy(all, ({ bridge }) => bridge)].map(([value, having]) => ({
    value,
    label: having.length === nodes.length ? value : `${value} (only on ${having.map(({ name }) => name).join(", ")})`,
  }));
}

/** A path can be entered too, so the form works without the list. */
async function imageOptions(api: Api, wanted: ImageView["kind"]): Promise<Option[]> {
  const all = await api.ask("image list").catch(() => []);
  return all.filter(({ kind }) => kind === wanted).map(({ name, path }) => ({ value: path, label: name }));
}

async function placeInput({ api, values }: Request, pools: readonly Option[]): Promise<Input> {
  if (pools.length > 0 && (values["storage"] || IN_POOL.value) === IN_POOL.value) return select("pool", "", pools);
  if (values["storage"] === "path") return { name: "path", label: "Directory", hint: undefined, isRequired: true };
  if (values["storage"] === "rbd") return { name: "rbd", label: IN_CEPH.label, hint: undefined, isRequired: true };
  if (values["storage"] === "cluster-disk")
    return select("cluster-disk", "A disk that no role uses.", await availableDisks(api));
  const volumes = namesIn(await api.ask("volume list"));
  return select("volume", volumes.length === 0 ? "There is none yet. Add one under Storage." : "", volumes);
}

/** Replaces the inputs for each kind of storage by a choice of the kind, and the input of that kind. */
async function withStorage(inputs: readonly Input[], request: Request, places: readonly Option[]): Promise<Input[]> {
  const pools = namesIn(await request.api.ask("pool list"));
  const offered = pools.length > 0 ? [IN_POOL, ...places] : places;
  return changed(inputs, {
    ...Object.fromEntries([IN_POOL, ...places].map(({ value }) => [value, null])),
    volume: select("storage", "Where its files are kept.", offered, { written: "none", field: undefined }),
    path: { ...(await placeInput(request, pools)), field: undefined },
  });
}

async function createInputs(inputs: readonly Input[], request: Request): Promise<Input[]> {
  const { api, values } = request;
  const { memoryMib, processors } = values["os"] === "windows" ? WINDOWS : { memoryMib: 1_024, processors: 1 };
  const media = await imageOptions(api, "iso");
  const all = changed(await withStorage(inputs, request, PLACES), {
    os: { current: "linux", hint: "Windows gets SATA, e1000e, Secure Boot and a TPM." },
    memory: { current: writeSize(memoryMib * MIB), hint: MEMORY_HINT },
    processors: { current: String(processors), hint: undefined },
    size: { label: "Disk size" },
    image: { label: "Cloud image", options: await imageOptions(api, "disk") },
    iso: { options: media },
    iso2: { options: media },
    bridge: { label: "Bridges", hint: "It gets a network adapter on each.", options: await bridgeOptions(api) },
    ...VLANS,
    "disk-bus": BUSES,
    "adapter-model": MODELS,
    "ssh-key": { ...cloudInit, label: "SSH keys", hint: "Public keys, one on each line." },
    "user-data": cloudInit,
    "network-config": { ...cloudInit, label: "Network configuration" },
    rbd: { ...more, label: "Ceph pool" },
    ...CEPH_INPUTS,
    disk: { ...more, label: "Existing disks" },
    append: { ...more, label: "Kernel arguments" },
    "no-start": { label: "Leave it off", hint: undefined },
  });
  const rare = ["cpu", "machine-type", "kernel", "initrd", "preferred-owners", "force"];
  const hardware = ["iso2", "trunk", "uefi", ...Object.keys(FEATURES), "disk-bus", "adapter-model"];
  return changed(
    all,
    Object.fromEntries([...rare.map((name) => [name, more]), ...hardware.map((name) => [name, { group: "Hardware" }])]),
  );
}

async function setInputs(inputs: readonly Input[], { api, subject }: Request): Promise<Input[]> {
  const { hardware, bootOrder = [] } = await api.ask("vm show", subject);
  const bridges = await bridgeOptions(api);
  const bridge = bridges.length === 0 ? {} : ({ control: "select", options: bridges } as const);
  const features = Object.entries(FEATURES).map(([name, key]) => [name, { current: hardware?.[key] ? "yes" : "no" }]);
  const choice = (all: readonly { readonly name: string }[] = []) =>
    ({ control: "select", options: namesIn(all), empty: "" }) as const;
  return changed(inputs, {
    memory: {
      current: hardware === null ? undefined : writeSize(hardware.memoryMib * MIB),
      hint: MEMORY_HINT,
    },
    processors: { current: hardware?.processors.toString(), hint: undefined },
    cpu: { current: hardware?.cpuModel, hint: "A named model of QEMU." },
    "remove-disk": choice(hardware?.disks),
    "remove-network": choice(hardware?.networks),
    disk: choice(hardware?.disks),
    network: choice(hardware?.networks),
    "add-network": bridge,
    bridge,
    ...VLANS,
    "disk-bus": BUSES,
    "adapter-model": MODELS,
    iso: { options: await imageOptions(api, "iso") },
    eject: { group: undefined },
    "boot-order": {
      current: writeList(bootOrder),
      options: optionsOf(bootOrder.toSorted()),
      hint: "The firmware tries these first, and then the other disks and drives.",
    },
    ...Object.fromEntries(features),
    "machine-type": {
      current: hardware?.machineType,
      options: [{ value: "newest", label: "Newest that all nodes have" }],
      hint: undefined,
    },
    force: more,
  });
}

async function diskInput({ api, subject }: Request): Promise<Input> {
  const disks = (await api.ask("vm show", subject)).hardware?.disks.filter(({ media }) => media !== "cdrom");
  return select("disk", "", namesIn(disks ?? []));
}

const ofSnapshot: ProcedureForm = {
  isDestructive: true,
  async inputs(_inputs, { api, subject }) {
    const all = await api.call<readonly VmSnapshot[]>("GET", `${vmPath(subject)}/snapshots`);
    const hint = all.length === 0 ? "It has none." : "";
    return [select("snapshot", hint, namesIn(all.toReversed()), { written: "argument" })];
  },
};

export const vmForms: ProcedureForms = {
  "vm create": { inputs: createInputs },
  "vm import": {
    label: "Import from libvirt",
    inputs: (inputs) =>
      changed(inputs, {
        xml: { label: "Domain XML", hint: "The output of virsh dumpxml." },
        path: { label: "Directory" },
        network: { label: "Networks" },
        cpu: more,
        force: more,
      }),
  },
  "vm set": { inputs: setInputs },
  "vm resize": {
    label: "Grow disk",
    inputs: async (inputs, request) => changed(inputs, { disk: await diskInput(request), size: { label: "New size" } }),
  },
  "vm move-disk": {
    async inputs(inputs, request) {
      const places = [...PLACES.filter(({ value }) => value !== "cluster-disk"), IN_CEPH];
      return changed(await withStorage(inputs, request, places), { disk: await diskInput(request), ...CEPH_INPUTS });
    },
  },
  "vm snapshot create": {
    label: "Take snapshot",
    inputs: (inputs) => changed(inputs, { snapshot: { label: "Name", hint: undefined } }),
  },
  "vm snapshot revert": { ...ofSnapshot, label: "Revert to snapshot" },
  "vm snapshot delete": { ...ofSnapshot, label: "Delete snapshot" },
  "vm delete": { inputs: (inputs) => changed(inputs, { "delete-files": { group: undefined } }) },
};

export const exportVmAction: Action = {
  kind: "vm",
  subjects: "one",
  name: "vm export",
  label: "Export",
  about: "Download its hardware as libvirt's domain XML",
  async perform({ api, subject, isDryRun }) {
    const { xml } = await api.call<{ readonly xml: string }>("GET", `${vmPath(subject)}/libvirt`);
    const name = `${subject}.xml`;
    return isDryRun ? { text: `Your browser saves ${name}.` } : { download: { name, text: xml } };
  },
};
