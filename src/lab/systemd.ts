import { accessSync, constants, existsSync, readFileSync, readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { OWN_ROOT_MARK } from "../platform/lab-host.ts";
import { until } from "./commands.ts";
import { INIT_PRELUDE } from "./scripts.ts";

/** Hosts whose first process is systemd, with the units of this machine's packages, none of which starts by itself. */

const GROUPS_LIMIT_MS = 5_000;

/**
 * The first process of such a host. It has the variables and parameters of INIT_SCRIPT (scripts.ts), and GROUP, the
 * name of its control group. Inside, systemd sees a machine with version 2 of control groups alone.
 */
export const SYSTEMD_SCRIPT = `
${INIT_PRELUDE}
while read -r source at type rest; do
  [ "$type" != cgroup2 ] || groups=$at
done < /proc/self/mounts
mkdir "$groups/$GROUP"
echo 0 > "$groups/$GROUP/cgroup.procs"
exec unshare --cgroup sh -c "$SYSTEMD" muster-lab "$number"
`;

/** Variable: OWN_ROOT is not empty if the journal is to survive a reboot. */
const PREPARE_UNITS = `
# Nothing of the machine is mounted, started, set up or cleaned: what the host needs, its user starts.
: > /etc/fstab
if [ ! -e /etc/systemd/system/.muster-lab ]; then
  rm -rf /etc/systemd/system /etc/tmpfiles.d
  # The K links go too: with only those, "systemctl enable" fails instead of creating the links again.
  rm -f /etc/rc?.d/[SK]*
fi
mkdir -p /etc/systemd/system /etc/tmpfiles.d
: > /etc/systemd/system/.muster-lab
for unit in /lib/systemd/system/sysinit.target.wants/* /lib/systemd/system/local-fs.target.wants/* \
    /lib/systemd/system/multi-user.target.wants/* /lib/systemd/system/timers.target.wants/*; do
  case "\${unit##*/}" in
    systemd-journald.service | dbus.service | systemd-logind.service | systemd-user-sessions.service) ;;
    \\*) ;;
    systemd-journal-flush.service) [ -n "$OWN_ROOT" ] || ln -sf /dev/null "/etc/systemd/system/\${unit##*/}" ;;
    *) ln -sf /dev/null "/etc/systemd/system/\${unit##*/}" ;;
  esac
done
# Its private directory would be left in the machine's /var/tmp when the host loses power.
mkdir -p /etc/systemd/system/systemd-logind.service.d
{ echo '[Service]'; echo PrivateTmp=no; } > /etc/systemd/system/systemd-logind.service.d/muster-lab.conf
mkdir -p /run/log/journal /run/systemd/system.conf.d
{ echo '[Manager]'; echo "DefaultEnvironment=$(env | grep ^MUSTER_SHARED_PROCESSORS=)"; } \
  > /run/systemd/system.conf.d/muster-lab.conf`;

/** Boots a host that is already in its own control group. Parameter: its number on the machine. */
export const SYSTEMD_BOOT_SCRIPT = `
set -eu
umount -n -R -l /sys/fs/cgroup
mount -n -t cgroup2 muster-lab /sys/fs/cgroup

# Devices of its own: systemd sets them up as it likes.
mkdir /run/devices
if [ -n "$OWN_ROOT" ]; then
  # Device files that were added stay, as the disks of a machine do. Programs recognize a reboot by the boot id.
  mount -n --bind ${OWN_ROOT_MARK}/dev /run/devices
  cat /proc/sys/kernel/random/uuid > /run/boot-id
  mount -n --bind /run/boot-id /proc/sys/kernel/random/boot_id
else
  mount -n -t tmpfs -o mode=0755 muster-lab /run/devices
  : > /etc/machine-id
fi
for device in null zero full random urandom tty; do
  : > "/run/devices/$device"
  mount -n --bind "/dev/$device" "/run/devices/$device"
done
mkdir -p /run/devices/pts /run/devices/shm
mount -n -t devpts -o newinstance,ptmxmode=0666,mode=0620 muster-lab /run/devices/pts
ln -sfn pts/ptmx /run/devices/ptmx
ln -sfn /proc/self/fd /run/devices/fd
mount -n --move /dev/shm /run/devices/shm
mount -n --move /run/devices /dev

${PREPARE_UNITS}
echo "ready $1" >&3
exec 3>&- </dev/null >/dev/null 2>&1
exec env -i PATH="$PATH" MUSTER_LAB="$MUSTER_LAB" container=muster-lab /lib/systemd/systemd --unit=multi-user.target
`;

/** A command that exits once such a host has booted. */
export const UNTIL_BOOTED = "until systemctl --quiet is-active multi-user.target 2>/dev/null; do sleep 0.1; done";

/** @returns why hosts cannot run systemd on this machine, and what to do; null = they can */
export function whyNoSystemd(): string | null {
  if (!existsSync("/lib/systemd/systemd")) return "it is not installed (apt install systemd)";
  if (!existsSync("/lib/systemd/system/dbus.socket")) return "D-Bus is not installed (apt install dbus)";
  try {
    accessSync(groupsRoot() ?? "", constants.W_OK);
    return null;
  } catch {
    return "cgroup v2 is not mounted, or is read-only (a container must be privileged)";
  }
}

function groupsRoot(): string | undefined {
  return /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/self/mounts", "utf8"))?.[1];
}

/** The control group of a host. */
export function groupOf(lab: string, host: string): string {
  return `muster-lab-${lab}-${host}`;
}

/** Removes the control groups of a host after all its processes have exited. */
export async function removeGroups(lab: string, host: string): Promise<void> {
  const mounted = groupsRoot();
  if (mounted === undefined) return;
  const group = join(mounted, groupOf(lab, host));
  await until(() => {
    removeTree(group);
    return !existsSync(group);
  }, GROUPS_LIMIT_MS);
}

/** Files in it are the kernel's; only directories can be removed, from the inside out. */
function removeTree(directory: string): void {
  if (!existsSync(directory)) return;
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(directory, entry.name));
  try {
    rmdirSync(directory);
  } catch {
    // A process is still ending in it.
  }
}
