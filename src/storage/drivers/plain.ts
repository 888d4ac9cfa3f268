import { fenced } from "../contract.ts";
import type { DiskDriver } from "../contract.ts";
import { findWritableDevice, pathOfDevice, problemOf } from "../devices.ts";

/**
 * A device that several nodes see and that cannot refuse any of them: a disk of a hypervisor, for example. The proof is
 * the core's. It orders the start only when the former owner is known to have stopped (core/storage/claims.ts).
 */
export const plainDriver: DiskDriver = {
  whyUnreachable: async ({ id }) => problemOf(() => findWritableDevice(id)),
  deviceOf: async ({ id }) => pathOfDevice(id),
  acquire: async ({ id }) => fenced(findWritableDevice(id).path),
  check: async () => null,
  release: async () => undefined,
};
