import { globSync, statSync } from "node:fs";
import { release, uptime } from "node:os";
import type { PackageUpdate } from "../../model/updates/tasks.ts";
import { TICK_MS, readProcess } from "../../platform/process-table.ts";

const IMAGE = "/boot/vmlinuz-";
const REBOOT_FLAG = "/run/reboot-required";

/** The kernel release that a package contains; null = it is no kernel. */
export function kernelOf({ name, to }: PackageUpdate): string | null {
  if (/^kernel(-rt|-uek)?(-core)?$/.test(name)) return to.replace(/^\d+:/, "");
  return /^linux-image-(?:unsigned-)?(\d.*?)(?:-unsigned)?(?<!-dbg)$/.exec(name)?.[1] ?? null;
}

/** The space that another kernel takes in /boot, judging by those that are there. */
export function kernelBytes(): number {
  const largest = (pattern: string): number =>
    Math.max(0, ...globSync(pattern).map((file) => statSync(file, { throwIfNoEntry: false })?.size ?? 0));
  return largest(`${IMAGE}*`) + largest("/boot/initr*");
}

/**
 * Why the kernel or a package needs a reboot, now or after the pending updates; null = none does. Only what changed
 * since the machine started counts: otherwise a boot loader that prefers an older kernel would cause reboots for ever.
 */
export function systemReboot(pending: readonly PackageUpdate[], warn: (text: string) => void): string | null {
  const running = release();
  const compared = (kernel: string): number => kernel.localeCompare(running, "en", { numeric: true });
  const coming = pending.map(kernelOf).find((kernel) => kernel !== null && compared(kernel) >= 0);
  if (coming !== undefined) return `the kernel ${coming} will be installed`;
  const kernels = globSync(`${IMAGE}[0-9]*`).map((file) => file.slice(IMAGE.length));
  // Debian also fixes a kernel without changing its release.
  const fresh = kernels.find((kernel) => compared(kernel) >= 0 && hasChangedSinceBoot(IMAGE + kernel));
  if (fresh !== undefined) return `the kernel ${fresh} was installed after the machine started`;
  const unused = kernels.find((kernel) => compared(kernel) > 0);
  if (unused !== undefined) warn(`The machine booted the kernel ${running}, although ${unused} is installed.`);
  return hasChangedSinceBoot(REBOOT_FLAG) ? `a package has created ${REBOOT_FLAG}` : null;
}

function hasChangedSinceBoot(path: string): boolean {
  const bootedMs = Date.now() - uptime() * 1_000 + (readProcess(1)?.startTicks ?? 0) * TICK_MS;
  const changedMs = statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  // With a clock that is far behind, every file would seem new after every reboot.
  return changedMs > bootedMs && changedMs < Date.now() + 1_000;
}
