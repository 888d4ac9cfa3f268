import { createHash } from "node:crypto";
import { hardwareValues } from "../../model/roles/vm-plans.ts";
import type { VmSpec } from "../../model/vms/spec.ts";

/** In decimal. The memo of a running machine closes with that of the hardware that it has. */
export function hardwareDigest(spec: VmSpec): string {
  const values = hardwareValues({ ...spec, stateDirectory: "/" });
  return String(BigInt(`0x${createHash("sha256").update(JSON.stringify(values)).digest("hex")}`));
}
