import { WATCH_MS } from "../../drivers/storage/ceph/image-removal.ts";
import { ProgramClaim } from "../../drivers/storage/disks/rbd/program-claim.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";

/** The claims of one copy of a machine on its RBD images. Errors are clauses. */
export class ImageClaims {
  readonly #context: ResourceContext;
  /** By source. */
  readonly #claims = new Map<string, ProgramClaim>();

  /** @param disks those that QEMU will start with */
  constructor(context: ResourceContext, disks: readonly VmDisk[]) {
    this.#context = context;
    for (const disk of disks) this.#add(disk);
  }

  #add(disk: VmDisk): ProgramClaim | undefined {
    const context = this.#context;
    const starter = { clusterId: context.clusterId, nodeName: context.nodeName, generation: context.startGeneration };
    if (disk.kind === "rbd" && disk.media === "disk")
      this.#claims.set(disk.source, new ProgramClaim(rbdDiskOf(disk), starter, context));
    return this.#claims.get(disk.source);
  }

  /** Takes one step of {@link ProgramClaim} for all images. */
  async all(step: "fenceOthers" | "join" | "record"): Promise<void> {
    await Promise.all([...this.#claims.values()].map((claim) => claim[step]()));
  }

  /** Claims a further disk around `open`. If that fails, QEMU does not have it open. */
  async open(disk: VmDisk, open: () => Promise<void>, close: () => Promise<void>): Promise<void> {
    const claim = this.#add(disk);
    try {
      // The guest runs, and its other changes wait behind this one. So it waits only for the watch of a dead client.
      await claim?.fenceOthers(WATCH_MS);
      await open();
      await claim?.record().catch((error: unknown) => close().then(() => Promise.reject(error)));
    } catch (error) {
      this.#claims.delete(disk.source);
      throw error;
    }
  }

  /**
   * When QEMU has closed the disk, or all disks. The next start fences a client that stays recorded, so nothing waits
   * for this.
   */
  forget(disk?: VmDisk): void {
    for (const source of disk === undefined ? [...this.#claims.keys()] : [disk.source]) {
      this.#claims
        .get(source)
        ?.forget()
        .catch(() => undefined);
      this.#claims.delete(source);
    }
  }
}
