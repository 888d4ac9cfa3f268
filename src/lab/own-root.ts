import { existsSync, statSync } from "node:fs";
import { copyFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { invalid } from "../model/errors.ts";
import { packageUrl } from "../platform/programs.ts";
import { checkResult } from "./commands.ts";
import type { LabHost } from "./host.ts";

/** Hosts with their own root file system: they install packages and reboot without changing the machine. */

export interface OwnRootOptions {
  /** Muster's Debian package. It may be left out if this program is the one that the package has installed. */
  readonly packageFile?: string;
}

const INSTALL_LIMIT_MS = 180_000;
const INSTALLED_LIBRARY = /^\/usr\/lib\/muster(-releases)?\//;

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkOwnRoot({ packageFile }: OwnRootOptions, hasSystemd: boolean): void {
  if (!hasSystemd)
    throw invalid(
      packageFile === undefined ? "--own-root" : "--package",
      "it needs hosts with systemd. Leave out --no-systemd, --kernel and --storage",
    );
  if (packageFile === undefined) {
    if (INSTALLED_LIBRARY.test(fileURLToPath(packageUrl("")))) return;
    throw invalid("--package", "--own-root needs the Debian package of Muster. To build it: npm run build:deb");
  }
  checkPackageFile(packageFile);
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT unless it is a file */
export function checkPackageFile(packageFile: string): void {
  if (!existsSync(packageFile) || !statSync(packageFile).isFile())
    throw invalid("--package", `${packageFile} is not a file`);
}

/** Installs Muster in a new host and enables its service. @throws LabError with the output of dpkg */
export async function installMuster(host: LabHost, { packageFile }: OwnRootOptions): Promise<void> {
  const inside = "/run/muster.deb";
  if (packageFile !== undefined) await copyFile(packageFile, `/proc/${host.initProcessId}/root${inside}`);
  const install = packageFile === undefined ? "" : `dpkg --install ${inside}; rm ${inside};`;
  const script = `${install} systemctl enable muster.service`;
  const result = await host.run(["sh", "-ec", script], { timeoutMs: INSTALL_LIMIT_MS });
  checkResult(`The installation of Muster in the host '${host.name}'`, result);
}
