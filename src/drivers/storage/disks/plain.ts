import type { DiskSpec } from "../../../model/storage/disks.ts";
import { contentOf } from "../content.ts";
import { fenced } from "../contract.ts";
import type { DiskDriver } from "../contract.ts";
import { findWritableDevice, pathOfDevice } from "../devices.ts";
import { followContent } from "../renamed-devices.ts";

/**
 * A device that several nodes see and that cannot refuse any of them: a disk of a hypervisor, for example. The proof is
 * the core's. It orders the start only when the former owner is known to have stopped (core/storage/claims.ts).
 */
export const plainDriver: DiskDriver = {
  whyUnreachable: (disk) =>
    locate(disk).then(
      () => null,
      (error: Error) => error.message,
    ),
  deviceOf: async ({ id }) => pathOfDevice(id),
  acquire: async (disk) => fenced(await locate(disk)),
  check: async () => null,
  release: async () => undefined,
};

/** @returns the path of the disk's device @throws Error, as a clause */
async function locate({ id, uuid }: DiskSpec): Promise<string> {
  await followContent(id, async (path) => {
    const content = await contentOf(path);
    return content.kind === "signature" && content.uuid === uuid;
  });
  return findWritableDevice(id).path;
}
