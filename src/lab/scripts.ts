import { OWN_ROOT_MARK } from "../platform/lab-host.ts";
import { INSTALL_CLOCK_SCRIPT } from "./clock.ts";

/**
 * The shell scripts that become the processes of a lab. Each sets up its namespaces, writes "ready" and its number on
 * descriptor 3, and then sleeps for ever. Their parameters are environment variables, so that nothing is quoted.
 */

/**
 * The switch: keeps the network namespace of the bridges, and a mount namespace in which what is not on the machine's
 * disks is mounted, so that the machine never sees a mount of a lab and all of them disappear with their processes.
 *
 * SCRATCH: a directory for a tmpfs; STATE_BYTES: size of each host's state, or empty; STATE_DIRECTORIES: one a line;
 * LINKS: commands of ip; FILTER: commands of nft.
 */
export const SWITCH_SCRIPT = `
set -eu
# Copies of other namespaces' mounts would keep those alive as long as this lab.
while read -r source target type rest; do
  [ "$type" != nsfs ] || umount -n -l "$target"
done < /proc/self/mounts
mount -n -t tmpfs -o mode=0755 muster-lab "$SCRATCH"
IFS='
'
for directory in $STATE_DIRECTORIES; do
  [ -z "$STATE_BYTES" ] || mount -n -t tmpfs -o "mode=0755,size=$STATE_BYTES" muster-lab "$directory"
  mkdir -p "$directory/var" "$directory/etc"
done
printf '%s\\n' "$LINKS" | ip -batch -
printf '%s\\n' "$FILTER" | nft -f -
echo "ready $$" >&3
exec 3>&- >/dev/null 2>&1
exec sleep infinity
`;

/**
 * Part of HOST_SCRIPT. Replaces the root with an overlay over the machine's, in which the host's stage,
 * its state and the visible directories keep their paths.
 */
const OWN_ROOT_SCRIPT = `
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
if [ ! -d ${OWN_ROOT_MARK} ]; then
  mkdir -p ${OWN_ROOT_MARK}/dev /var/log/journal
  # Containers forbid packages to start services. Indexing the manual pages takes longer than any installation.
  rm -f /usr/sbin/policy-rc.d /var/lib/man-db/auto-update
  tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
  if [ -d /etc/nvme ]; then
    cat /proc/sys/kernel/random/uuid > /etc/nvme/hostid
    echo "nqn.2014-08.org.nvmexpress:uuid:$(cat /etc/nvme/hostid)" > /etc/nvme/hostnqn
  fi
fi
`;

/**
 * Runs its parameters, which start a host, and stays outside of it. reboot(2) in a process namespace kills the first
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

/**
 * A host, up to the process namespace. Starts in the mount namespace of the switch.
 *
 * HOST: its name; SWITCH: the switch's process; SCRATCH; STATE: its state directory; HOSTS_FILE, RESOLVER: texts;
 * VISIBLE: directories, one a line, that stay visible below the private ones; LAB: the lab's name; INIT: the next
 * script; PORTS, DEVICES: commands of ip, @HOST@ stands for this process; OWN_ROOT: not empty for a host with its own
 * root file system; CLOCK: the library of clock.ts, or empty.
 */
export const HOST_SCRIPT = `
set -eu
stage="$SCRATCH/$HOST"
mkdir -p "$stage"
[ -z "$CLOCK" ] || cp "$CLOCK" "$stage/clock.so"
printf '%s\\n' "$PORTS" | sed "s/@HOST@/$$/" | nsenter --net="/proc/$SWITCH/ns/net" ip -batch -
[ -e /proc/sys/net/ipv6 ] || DEVICES=$(printf '%s\\n' "$DEVICES" | grep -v ' nodad$')
printf '%s\\n' "$DEVICES" | ip -batch -
echo 0 > /proc/sys/net/ipv4/ip_forward
echo "$HOST" > /proc/sys/kernel/hostname

# What a program writes to these is the host's own: the machine never sees it, and it stays when the host is off.
private="/etc /var/lib /var/log"
if [ -n "$OWN_ROOT" ]; then
  private=
  ${OWN_ROOT_SCRIPT}
fi
for directory in $private; do
  mkdir -p "$stage/upper$directory" "$stage/work$directory"
  layers="lowerdir=$directory,upperdir=$stage/upper$directory,workdir=$stage/work$directory"
  mount -n -t overlay -o "index=off,$layers" muster-lab "$directory"
done
mkdir -p /var/lib/muster /etc/muster
mount -n --bind "$STATE/var" /var/lib/muster
mount -n --bind "$STATE/etc" /etc/muster
printf '%s' "$HOSTS_FILE" > /etc/hosts
echo "$HOST" > /etc/hostname
# Without a domain there is no name server: an unknown name is unknown at once, not after a time-out.
rm -f /etc/resolv.conf
printf '%s' "$RESOLVER" > /etc/resolv.conf
${INSTALL_CLOCK_SCRIPT}

# /sys shows the interfaces of the process that mounts it.
mkdir -p "$stage/sys"
mount -n -t sysfs muster-lab "$stage/sys"
[ ! -d /sys/fs/cgroup ] || mount -n --rbind /sys/fs/cgroup "$stage/sys/fs/cgroup"
mount -n --move "$stage/sys" /sys

# A host must not be able to reset the machine: opening this fails with "no such device".
[ -e "$stage/absent" ] || mknod "$stage/absent" c 0 0
for device in /dev/watchdog*; do
  [ ! -e "$device" ] || mount -n --bind "$stage/absent" "$device"
done

IFS='
'
fresh() {
  mkdir -p "$stage/fresh"
  mount -n -t tmpfs -o "mode=$2" muster-lab "$stage/fresh"
  for directory in $VISIBLE; do
    case "$directory" in
      "$1"/*)
        mkdir -p "$stage/fresh\${directory#"$1"}"
        mount -n --rbind "$directory" "$stage/fresh\${directory#"$1"}"
        ;;
    esac
  done
  mount -n --move "$stage/fresh" "$1"
}
fresh /tmp 1777
fresh /dev/shm 1777
fresh /run 0755
mkdir -m 1777 /run/lock
cd /
exec unshare --pid --fork sh -c "$INIT" muster-lab "$LAB" "$HOST"
`;

/** How every first process begins: it sets `number`, and mounts a /proc through which the machine cannot be reset. */
export const INIT_PRELUDE = `
set -eu
read -r number rest < /proc/self/stat
mount -n -t proc muster-lab /proc
if [ -e /proc/sysrq-trigger ]; then
  mkdir -p /run/muster-lab
  : > /run/muster-lab/sysrq-trigger
  mount -n --bind /run/muster-lab/sysrq-trigger /proc/sysrq-trigger
fi`;

/**
 * The first process of a host. With SIGCHLD ignored, which outlives exec, the kernel reaps every orphan by
 * itself, and the smallest program there is can be the init. dash cannot ignore it; env can.
 */
export const INIT_SCRIPT = `
${INIT_PRELUDE}
# The host makes its control groups below GROUP, so that they are its own, and are removed with it.
groups=$(awk '$3 == "cgroup2" { at = $2 } END { print at }' /proc/self/mounts)
if [ -n "$groups" ] && mkdir -p "$groups/$GROUP" 2>/dev/null; then mount -n --bind "$groups/$GROUP" "$groups"; fi
echo "ready $number" >&3
exec 3>&- >/dev/null 2>&1
exec env --ignore-signal=CHLD sleep infinity
`;

/** The first process around a kernel (kernel/boot.ts). It gets SIGTERM when that exits, or SIGHUP for a reboot. */
export const CHASSIS_INIT_SCRIPT = `
${INIT_PRELUDE}
trap 'exit 0' TERM
trap 'exit 129' HUP
echo "ready $number" >&3
exec 3>&- >/dev/null 2>&1
sleep infinity &
wait
`;
