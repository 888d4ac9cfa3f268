import { existsSync, lstatSync, readFileSync, renameSync, rmSync } from "node:fs";
import { quoteWord } from "../model/quote.ts";
import { isInstalled, runTool } from "../platform/run.ts";

/** Keeps this node's libvirt from starting a domain. It works on libvirt's files, because its daemon may be stopped. */

const VIRSH_MS = 20_000;

function isRunning(pidFile: string): boolean {
  const pid = existsSync(pidFile) ? Number.parseInt(readFileSync(pidFile, "utf8"), 10) : 0;
  return pid > 0 && existsSync(`/proc/${pid}`);
}

/**
 * Disables the domain's autostart, and renames its managed save: libvirt would restore that old memory without a word.
 *
 * @param domain contains no slash
 * @returns the steps, in the imperative
 * @throws Error, as a clause, if the domain is running or paused here
 */
export async function leaveLibvirt(domain: string, dryRun: boolean): Promise<string[]> {
  if (isRunning(`/run/libvirt/qemu/${domain}.pid`))
    throw new Error(`libvirt runs the domain '${domain}'. Stop it first: virsh shutdown ${quoteWord(domain)}`);
  const link = `/etc/libvirt/qemu/autostart/${domain}.xml`;
  const saved = `/var/lib/libvirt/qemu/save/${domain}.save`;
  const steps: string[] = [];
  if (lstatSync(link, { throwIfNoEntry: false }) !== undefined) {
    steps.push("Disable libvirt's autostart");
    // A daemon that runs keeps the setting in memory too. If none runs, removing the link is enough.
    if (!dryRun && isInstalled("virsh"))
      await runTool("virsh", ["-c", "qemu:///system", "autostart", "--disable", "--domain", domain], VIRSH_MS);
    if (!dryRun) rmSync(link, { force: true });
  }
  if (existsSync(saved)) {
    steps.push(`Rename libvirt's managed save to ${saved}.before-muster`);
    if (!dryRun) renameSync(saved, `${saved}.before-muster`);
  }
  return steps;
}
