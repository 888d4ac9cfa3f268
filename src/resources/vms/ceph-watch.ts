import { attempt, commandFor } from "../../drivers/storage/ceph/programs.ts";
import { NO_STORAGE, STORAGE_PROBE_MS } from "../../model/storage/outage.ts";
import type { RbdImage } from "../../model/storage/rbd.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";

/** The VMs of a monitor share the newest probe of a pool. It resolves with whether Ceph stayed silent. */
const probes = new Map<string, Promise<boolean>>();

/** Whether Ceph answers for the images of a guest. QEMU waits for it without a limit, and does not report that. */
export class CephWatch {
  readonly #context: ResourceContext;
  /** A clause; null = it answers. */
  #problem: string | null = null;

  constructor(context: ResourceContext) {
    this.#context = context;
  }

  /** Returns at once. What it finds is signalled. */
  check({ disks }: VmSpec): void {
    const context = this.#context;
    const images = disks.filter(({ kind }) => kind === "rbd").map((disk) => rbdDiskOf(disk));
    if (this.#problem !== null && context.storageVerdict === "leave" && !context.isOnHold)
      return context.signalFailure({ reason: this.#problem, isFinal: true });
    void Promise.all(images.map(isSilent)).then((found) => this.#note(images[found.indexOf(true)]));
  }

  #note(silent: RbdImage | undefined): void {
    const context = this.#context;
    const problem =
      silent === undefined
        ? null
        : `${NO_STORAGE.ceph}. Check the network and: ${commandFor(silent, "ceph", "status")}`;
    if (problem === this.#problem || context.signal.aborted) return;
    this.#problem = problem;
    context.setStatus({ storageStalled: problem !== null });
    if (problem === null) context.log("Ceph answers again");
    else context.warn(problem);
  }
}

/** Any answer counts, also an error: the guest's own client may still work, and QEMU reports if it does not. */
function isSilent(image: RbdImage): Promise<boolean> {
  const key = JSON.stringify([image.configuration, image.user, image.pool]);
  let probe = probes.get(key);
  if (probe === undefined) {
    probe = attempt(image, "rados", ["--pool", image.pool, "stat", `rbd_id.${image.name}`], STORAGE_PROBE_MS).then(
      ({ code }) => code === null,
      () => false,
    );
    probes.set(key, probe);
    setTimeout(() => probes.delete(key), STORAGE_PROBE_MS).unref();
  }
  return probe;
}
