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
const INSTALLED_LIBRARY = "/usr/lib/muster/";

/**
 * Part of HOST_SCRIPT (scripts.ts). Replaces the root with an overlay over the machine's, in which the host's stage,
 * its state and the visible directories keep their paths.
 */
export const OWN_ROOT_SCRIPT = `
root="$stage/root"
mkdir -p "$root"
# An overlay does not show what is mounted below its lower directory.
for directory in / /usr /usr/local /opt /home /var /var/cache /var/lib /var/log; do
  mountpoint -q "$directory" || continue
  layer="$stage/layer$(echo "$directory" | tr / -)"
  mkdir -p "$layer/upper" "$layer/work"
  # dpkg renames directories, which needs redirect_dir.
  layers="lowerdir=$directory,upperdir=$layer/upper,workdir=$layer/work"
  mount -n -t overlay -o "index=off,redirect_dir=on,$layers" muster-lab "$root$directory"
done
for directory in /proc /sys /dev; do mount -n --rbind "$directory" "$root$directory"; done
mount -n -t tmpfs muster-lab "$root/run"
printf '%s\\n' "$stage" "$STATE" "$VISIBLE" | while read -r directory; do
  # The installed package must be the host's own.
  case "$directory" in /usr/*) continue ;; esac
  mkdir -p "$root$directory"
  mount -n --bind "$directory" "$root$directory"
done
cd "$root"
pivot_root . .
umount -n -l .
cd /
if [ ! -d /var/lib/muster-lab ]; then
  mkdir -p /var/lib/muster-lab/dev /var/log/journal
  # Containers forbid packages to start services. Indexing the manual pages takes longer than any installation.
  rm -f /usr/sbin/policy-rc.d /var/lib/man-db/auto-update
  tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
fi
`;

/**
 * Runs its parameters, which start a host, and stays outside of it. reboot(2) in a process namespace ends the first
 * process with SIGHUP, and a power-off with SIGINT. NODE runs the program REBOOT.
 */
export const SUPERVISOR_SCRIPT = `
"$@" &
exec 3>&- 2>/dev/null
wait $!
status=$?
[ $status = 129 ] || exit $status
exec "$NODE" --disable-warning=ExperimentalWarning "$REBOOT" "$LAB" "$HOST" >"$REBOOT_LOG" 2>&1
`;

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkOwnRoot({ packageFile }: OwnRootOptions, hasSystemd: boolean): void {
  if (!hasSystemd) throw invalid("--own-root", "it needs hosts with systemd. Leave out --no-systemd and --kernel");
  if (packageFile === undefined) {
    if (fileURLToPath(packageUrl("")).startsWith(INSTALLED_LIBRARY)) return;
    throw invalid("--package", "--own-root needs the Debian package of Muster. To build it: npm run build:deb");
  }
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
