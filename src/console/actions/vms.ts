import { vmPath } from "../../client/vms.ts";
import { writeSize } from "../../model/sizes.ts";
import type { VmSnapshot } from "../../model/vm-requests.ts";
import type { Action, Input, Option, Request } from "./action.ts";
import { availableDisks, changed, MORE, namesIn, select } from "./inputs.ts";
import type { ProcedureForm, ProcedureForms } from "./procedures.ts";
import { CEPH_INPUTS } from "./storage.ts";

/** The forms of virtual machines. They are started, stopped and migrated by the actions of their roles. */

const MIB = 1024 ** 2;
const more = { group: MORE };
const cloudInit = { group: "Cloud-init" };

const PLACES = [
  { value: "volume", label: "Shared volume" },
  { value: "cluster-disk", label: "Cluster disk (no live migration)" },
  { value: "path", label: "Directory that all nodes have mounted" },
];

const IN_POOL = { value: "pool", label: "Pool" };

async function placeInput({ api, values }: Request, pools: readonly Option[]): Promise<Input> {
  if (pools.length > 0 && (values["storage"] || IN_POOL.value) === IN_POOL.value) return select("pool", "", pools);
  if (values["storage"] === "path") return { name: "path", label: "Directory", hint: undefined, isRequired: true };
  if (values["storage"] === "cluster-disk")
    return select("cluster-disk", "One of Available Storage.", await availableDisks(api));
  const volumes = namesIn(await api.ask("volume list"));
  return select("volume", volumes.length === 0 ? "There is none yet. Add one under Storage." : "", volumes);
}

async function createInputs(inputs: readonly Input[], request: Request): Promise<Input[]> {
  const pools = namesIn(await request.api.ask("pool list"));
  const places = pools.length > 0 ? [IN_POOL, ...PLACES] : PLACES;
  const all = changed(inputs, {
    pool: null,
    memory: { current: "1G", hint: "Such as 512M or 4G." },
    processors: { current: "1", hint: undefined },
    volume: select("storage", "Where its files are kept.", places, { written: "none", field: undefined }),
    "cluster-disk": null,
    path: { ...(await placeInput(request, pools)), field: undefined },
    size: { label: "Disk size" },
    image: { label: "Cloud image" },
    bridge: { label: "Bridges" },
    uefi: { group: undefined },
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
  return changed(all, Object.fromEntries(rare.map((name) => [name, more])));
}

async function setInputs(inputs: readonly Input[], { api, subject }: Request): Promise<Input[]> {
  const { hardware } = await api.ask("vm show", subject);
  const choice = (all: readonly { readonly name: string }[] = []) =>
    ({ control: "select", options: namesIn(all), empty: "" }) as const;
  return changed(inputs, {
    memory: {
      current: hardware === null ? undefined : writeSize(hardware.memoryMib * MIB),
      hint: "Such as 512M or 4G.",
    },
    processors: { current: hardware?.processors.toString(), hint: undefined },
    cpu: { current: hardware?.cpuModel, hint: "A named model of QEMU." },
    "remove-disk": choice(hardware?.disks),
    "remove-network": choice(hardware?.networks),
    eject: { group: undefined },
    force: more,
  });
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
        cpu: more,
        force: more,
      }),
  },
  "vm set": { inputs: setInputs },
  "vm resize": {
    label: "Grow disk",
    async inputs(inputs, { api, subject }) {
      const disks = (await api.ask("vm show", subject)).hardware?.disks.filter(({ media }) => media !== "cdrom");
      return changed(inputs, { disk: select("disk", "", namesIn(disks ?? [])), size: { label: "New size" } });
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
