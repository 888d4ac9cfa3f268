import { hardwareDigest } from "../../drivers/qemu/hardware-digest.ts";
import { hardwareValues } from "../../model/roles/vm-plans.ts";
import { vmSpecOf } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";

/**
 * A saved VM is restored with the hardware that its state directory describes. Others may be able to write there,
 * so the description counts only if the Cluster Database confirms it.
 */

/** With these, release 0.4.0 still reads a memo as the number of its generation. */
const ZEROS = "0".repeat(20);

/** The memo of the copy that runs: its start generation, and a digest of its hardware as a decimal fraction. */
export function memoOf(generation: number, spec: VmSpec): string {
  return `${generation}.${ZEROS}${hardwareDigest(spec)}`;
}

/** The start generation of the last copy that ran; 0 = none has. */
export function generationOf(memo: string | null): number {
  return Number.parseInt(memo ?? "0", 10) || 0;
}

/**
 * @param claimed what the state directory holds, which may be anything
 * @returns the hardware to restore the guest with
 * @throws Error, as a clause, if the VM has not run with it and it has more than the configured hardware
 */
export function savedHardware(claimed: unknown, configured: VmSpec, memo: string | null): VmSpec {
  let saved: VmSpec;
  try {
    saved = vmSpecOf(hardwareValues({ ...(claimed as VmSpec), stateDirectory: configured.stateDirectory }));
  } catch (error) {
    throw new Error("the saved state is damaged", { cause: error });
  }
  if (saved.uuid !== configured.uuid) throw new Error("StateDirectory holds the saved state of another machine");
  if (memo === memoOf(generationOf(memo), saved)) return saved;
  // There is no digest after a save by release 0.4.0, or a restore of the database.
  const excess = excessOf(saved, configured);
  if (excess.length === 0) return saved;
  throw new Error(
    `the saved state has other ${excess.join(", ")} than the machine, and the cluster has no record of them. If you ` +
      "changed them after the guest had booted, change them back",
  );
}

/** The properties by which `saved` would get something of the node that `configured` does not. */
function excessOf(saved: VmSpec, configured: VmSpec): string[] {
  const isWithin = (some: readonly object[], all: readonly object[]): boolean =>
    some.every((one) => all.some((other) => JSON.stringify(one) === JSON.stringify(other)));
  const isAllowed = {
    Memory: Number.isInteger(saved.memoryMib) && saved.memoryMib <= configured.memoryMib,
    Processors: Number.isInteger(saved.processors) && saved.processors <= configured.processors,
    Kernel: saved.kernel?.path === configured.kernel?.path,
    Initrd: saved.kernel?.initrd === configured.kernel?.initrd,
    Disks: isWithin(saved.disks, configured.disks),
    SecureBoot: saved.hasSecureBoot === configured.hasSecureBoot,
    Networks: isWithin(saved.networks, configured.networks),
  };
  return Object.entries(isAllowed).flatMap(([name, allowed]) => (allowed ? [] : [name]));
}
