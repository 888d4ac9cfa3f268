import { imageView } from "../../../src/model/vms/images.ts";
import type { ImageView } from "../../../src/model/vms/images.ts";
import type { VmSnapshot } from "../../../src/model/vms/requests.ts";
import type { FacadeOfCore, SimulatedJobs } from "./facade.ts";

const GIB = 1024 ** 3;

/** Every node has QEMU, and every disk exists. @param calls receives what the nodes are asked to change */
export function simulateQemu(facade: FacadeOfCore, calls: string[] = []): void {
  const snapshots: VmSnapshot[] = [];
  const images: ImageView[] = [];
  const changed = (what: string, node: string, dryRun = false): null => {
    if (!dryRun) calls.push(`${what} on ${node}`);
    return null;
  };
  facade.answers.examine = () => ({ before: null, after: null });
  Object.assign(facade.jobs, {
    "vm.support": () => ({
      hasKvm: true,
      machineTypes: ["pc-q35-7.2"],
      deprecatedMachineTypes: [],
      cpuModels: ["Nehalem"],
    }),
    "vm.checkDisks": () => null,
    "vm.create": (node, { dryRun }) => changed("create", node, dryRun),
    "vm.remove": (node) => changed("remove", node),
    "vm.examineDisks": () => ({ isSaved: false, missing: [], snapshots: [] }),
    "vm.capacity": () => null,
    "vm.sizes": (_node, { disks }) => (disks[0]?.kind === "rbd" ? GIB : 0),
    "vm.token": (_node, { action, directories }) => (action === "remove" ? [] : directories),
    "vm.mounts": () => null,
    "vm.wake": (node) => changed("wake", node),
    "vm.snapshots": () => snapshots,
    "vm.sizeOfSnapshot": () => null,
    "vm.snapshot"(node, { action, name }) {
      if (action === "create") snapshots.push({ name, atMs: 0, disks: ["disk0"] });
      return changed(action, node);
    },
    "vm.resize": (node, { dryRun }) => changed("resize", node, dryRun),
    "vm.frozenSnapshot": (node) => changed("frozenSnapshot", node),
    "vm.copyState": () => null,
    "vm.readSeed": () => ({ "meta-data": "{}" }),
    "vm.listImages": () => images,
    "vm.sizeOfDownload": () => null,
    "vm.storeImage"(node, { name }) {
      images.push(imageView("data", name, GIB));
      return (changed("storeImage", node), GIB);
    },
    "vm.leaveLibvirt": () => [],
    "vm.checkImportedFile": () => null,
    "vm.copyImportedFile": () => null,
  } satisfies SimulatedJobs);
}
