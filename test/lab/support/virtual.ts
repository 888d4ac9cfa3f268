import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Lab } from "../../../src/lab/lab.ts";
import { LAB_HYPERVISOR_FILE } from "../../../src/platform/lab-host.ts";

/** The host reports a hypervisor from the next start of its service on. */
export function imitateVirtual(lab: Lab, name: string): void {
  writeFileSync(join(lab.host(name).configurationDirectory, basename(LAB_HYPERVISOR_FILE)), "kvm\n");
}
