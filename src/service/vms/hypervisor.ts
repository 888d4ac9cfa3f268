import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { NO_HYPERVISOR, UNKNOWN_HYPERVISOR } from "../../model/vms/hypervisors.ts";
import { isLabHost, LAB_HYPERVISOR_FILE } from "../../platform/lab-host.ts";

const DETECT_LIMIT_MS = 2_000;
const NAME = /^[a-z0-9-]{1,32}$/;
/** As systemd calls a hypervisor that it does not know. */
const OTHER_HYPERVISOR = "vm-other";
/** Parts of the names that hypervisors give to the firmware's vendor and product, and to clock sources. */
const SIGNS: Readonly<Record<string, RegExp>> = {
  vmware: /vmware/i,
  microsoft: /hyperv_|Microsoft Corporation\s+Virtual Machine/,
  oracle: /virtualbox/i,
  xen: /\bxen\b/i,
  kvm: /\bkvm\b/i,
  qemu: /qemu/i,
};
const SIGN_FILES = [
  "/sys/class/dmi/id/sys_vendor",
  "/sys/class/dmi/id/product_name",
  "/sys/devices/system/clocksource/clocksource0/available_clocksource",
  "/proc/device-tree/hypervisor/compatible",
];

let found: string | undefined;

/**
 * The hypervisor of this machine, "none" or "unknown". A host of a lab is physical unless it imitates a hypervisor, so
 * that a lab behaves alike on every machine.
 */
export function ownHypervisor(): string {
  found ??= isLabHost()
    ? (nameIn(textOf(LAB_HYPERVISOR_FILE)) ?? NO_HYPERVISOR)
    : (askSystemd() ?? hypervisorInFiles(textOf));
  return found;
}

/** For machines without systemd. @param read returns "" for a file that cannot be read */
export function hypervisorInFiles(read: (path: string) => string): string {
  // Xen's control domain is the host itself.
  if (read("/proc/xen/capabilities").includes("control_d")) return NO_HYPERVISOR;
  const signs = SIGN_FILES.map(read).join("\n");
  const named = Object.keys(SIGNS).find((name) => SIGNS[name]!.test(signs));
  if (named !== undefined) return named;
  // Only x86 has this line, and a flag for all hypervisors.
  const flags = /^flags\s*:(.*)/m.exec(read("/proc/cpuinfo"))?.[1]?.split(" ");
  if (flags === undefined) return UNKNOWN_HYPERVISOR;
  return flags.includes("hypervisor") ? OTHER_HYPERVISOR : NO_HYPERVISOR;
}

/** On a physical machine it prints "none" and fails, so only the output counts. */
function askSystemd(): string | null {
  const { stdout } = spawnSync("systemd-detect-virt", ["--vm"], { encoding: "utf8", timeout: DETECT_LIMIT_MS });
  return nameIn(stdout);
}

function nameIn(text: string | null): string | null {
  const name = text?.trim() ?? "";
  return NAME.test(name) ? name : null;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
