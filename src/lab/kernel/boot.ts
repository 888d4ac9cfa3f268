import { createHash } from "node:crypto";
import { availableParallelism } from "node:os";
import { quoteWord } from "../../model/text/quote.ts";
import { programPath } from "../../platform/programs.ts";
import type { HostPlan } from "../plan.ts";
import { isWholeHost, kernelOf, systemDiskFile } from "../record.ts";
import type { KernelRecord, LabRecord } from "../record.ts";
import { SYSTEM_PATH } from "../requirements.ts";
import { IMAGE_INIT } from "../whole/image.ts";
import type { Kit } from "./kit.ts";
import { QEMU_STAGE_SCRIPT, QEMU_STATE_SCRIPT, qemuArgs } from "./qemu.ts";
import { AGENT, CHASSIS, RELAY_ADDRESS, WIRING } from "./wire.ts";

/**
 * How a host boots its own kernel. The kernel is a process in an ordinary host of the lab, the *chassis*, which gives
 * it cables, a host name and state directories. So cuts, delays and power work as for every other host.
 */

const SYSTEM_DISK_BYTES = 16 * 1024 ** 3;

/**
 * Linux shares a processor equally between sessions (sched(7), "The autogroup feature"). A whole host is one session,
 * so it would get no more than each daemon of another lab. This gives it the share of nine.
 */
const RAISE_SHARE = "{ echo -10 > /proc/self/autogroup; } 2> /dev/null";

/** The journal goes to the console too, where it can be read while the host is off. */
const WHOLE_PARAMETERS = [
  "ro",
  `init=${IMAGE_INIT}`,
  "systemd.journald.forward_to_console=1",
  "systemd.show_status=0",
  "systemd.mask=getty.target",
];

/** The name of a shared disk in the kernel. ubda is the system disk. */
export function diskName(position: number): string {
  return `ubd${String.fromCodePoint("b".codePointAt(0)! + position)}`;
}

/** Without a serial number, all disks of user-mode Linux have the same id. */
function serialOf(file: string): string {
  return createHash("sha256").update(file).digest("hex").slice(0, 16);
}

/** The file that gets the messages of a host's kernel. Those of earlier boots move to this name with `.old`. */
export function consoleFile({ stateRoot }: LabRecord, host: string): string {
  return `${stateRoot}/${host}/console.log`;
}

/** The command that runs the kernel of a host. */
function kernelArgs(record: LabRecord, host: HostPlan, system: string, disks: readonly string[]): string[] {
  const taps = ["agent", ...host.addresses.map((_, cable) => `tap${cable}`)];
  const { kit, memoryMb, image, arm64, hasHardware = false } = kernelOf(record, host.name);
  const isWhole = isWholeHost(record, host.name);
  if (kit.qemu !== undefined) {
    const drives = [system, ...disks].map((file) => ({ file, serial: serialOf(file) }));
    const boot = isWhole
      ? { kernel: image!, parameters: ["root=/dev/vda", ...WHOLE_PARAMETERS] }
      : { kernel: kit.kernel, parameters: [`next=${CHASSIS.init}`] };
    const devices = { disks: drives, taps, hasHardware: hasHardware && isWhole, isArm64: arm64 !== undefined };
    return qemuArgs({ ...boot, ...devices, qemu: arm64?.qemu ?? kit.qemu, memoryMb, monitor: CHASSIS.monitor });
  }
  return [
    kit.kernel,
    `mem=${memoryMb}M`,
    `umid=${host.name}`,
    "uml_dir=/run/muster-lab",
    ...(isWhole
      ? ["root=/dev/ubda", "net.ifnames=0", ...WHOLE_PARAMETERS]
      : ["root=/dev/root", "rootfstype=hostfs", "ro", `init=${CHASSIS.init}`]),
    "con=null",
    "con0=null,fd:1",
    "ssl=null",
    // "c": other hosts have the same file open.
    `ubda=${system},,${serialOf(system)}`,
    ...disks.map((file, position) => `${diskName(position)}c=${file},,${serialOf(file)}`),
    // Without gro=1, large frames between hosts are lost.
    ...taps.map((tap, position) => `vec${position}:transport=tap,ifname=${tap},gro=1`),
  ];
}

/**
 * Runs in the chassis, and returns when the kernel has been started. The chassis exits when the kernel does.
 *
 * @param disks the files of the disks that this host has besides its system disk
 */
export function chassisScript(record: LabRecord, host: HostPlan, disks: readonly string[]): string {
  const kernel = kernelOf(record, host.name);
  const system = systemDiskFile(record, host.name);
  const links = host.addresses.flatMap(({ device }, cable) => [
    `address flush dev ${device}`,
    // The host has the hardware address of this interface.
    `link set ${device} down`,
    `link set ${device} address 02:4d:4c:ff:${host.addresses[cable]!.mac.slice(-5)} addrgenmode none`,
    `link add cable${cable} type bridge forward_delay 0 mcast_snooping 0`,
    `tuntap add tap${cable} mode tap`,
    ...[`cable${cable}`, `tap${cable}`].map((name) => `link set ${name} addrgenmode none`),
    ...[device, `tap${cable}`].map((name) => `link set ${name} master cable${cable} up`),
    `link set cable${cable} up`,
  ]);
  const args = kernelArgs(record, host, system, disks);
  const createSystem = isWholeHost(record, host.name)
    ? `cp --reflink=auto ${quoteWord(`${kernel.image}/system.img`)} "$system.new"`
    : `truncate --size ${SYSTEM_DISK_BYTES} "$system.new"
       mkfs.ext4 -q -J size=16 -E lazy_itable_init=1,lazy_journal_init=1 "$system.new"`;
  // A system call is ten times slower if the kernel and its processes run on different processors.
  const processor = record.hosts.findIndex(({ name }) => name === host.name) % availableParallelism();
  return `
set -eu
mkdir -p /run/muster-lab
cat > ${CHASSIS.init}
chmod +x ${CHASSIS.init}
system=${quoteWord(system)} console=${quoteWord(consoleFile(record, host.name))}
[ ! -e "$console" ] || cat "$console" >> "$console.old"
: > "$console"
if [ ! -e "$system" ]; then
  ${createSystem}
  mv "$system.new" "$system"
fi
ip -batch - <<END
tuntap add agent mode tap
address add ${RELAY_ADDRESS}/30 dev agent
link set agent up
${links.join("\n")}
END
processor=$(taskset -cp $$ | sed 's/.*: //' | tr , '\\n' |
  awk -F- '{ for (p = $1; p <= $NF; p++) print p }' | sed -n ${processor + 1}p)
(
  # A kernel reboots by executing its own name. That fails with this name, so the kernel exits instead.
  TMPDIR=/dev/shm LD_PRELOAD=${quoteWord(kernel.kit.preload ?? "")} \\
    setsid taskset -c "$processor" bash -c '${RAISE_SHARE}; exec -a muster-lab-kernel "$@"' - \\
    ${args.map(quoteWord).join(" ")} &
  echo $! > ${CHASSIS.processId}
  wait || :
  if tail "$console" | grep -q 'reboot: Restarting system'; then kill -HUP 1; else kill -TERM 1; fi
) < /dev/null >> "$console" 2>&1 &
`;
}

/** A line of a boot script. User-mode Linux 6.12 is not stable with io_uring, which Node uses if it can. */
export const DISABLE_IO_URING =
  "[ ! -e /proc/sys/kernel/io_uring_disabled ] || echo 2 > /proc/sys/kernel/io_uring_disabled";

/** The first process of the host. Its root is that of the chassis, with the tools and the system disk on top. */
export function initScript(record: LabRecord, host: HostPlan): string {
  const shared = ["/var/lib/muster", "/etc/muster", ...record.visible].map(quoteWord);
  return `#!/bin/sh
set -e
${rootScript(record.kernel!)}
for directory in ${shared.join(" ")}; do
  mkdir -p "$directory"
  ${mountOfHost(record.kernel!.kit, '"$directory"', '"$directory"', "/.chassis/mnt/live")}
done
${record.kernel!.kit.qemu === undefined ? "" : QEMU_STATE_SCRIPT}
${DISABLE_IO_URING}
hostname ${host.name}
modprobe -a ipv6 veth bridge
ip link set lo up
ip netns add ${WIRING}
${networkScript(host)}
nsenter --net=/run/netns/${WIRING} ${quoteWord(process.execPath)} ${quoteWord(programPath("labAgent"))} &
exec env --ignore-signal=CHLD sleep infinity
`;
}

/**
 * The command that shows a directory of the machine in the host. Both paths are words of the shell.
 *
 * @param root where a host in QEMU has the machine
 */
function mountOfHost({ qemu }: Kit, directory: string, at: string, root = ""): string {
  return qemu === undefined
    ? `busybox mount -t hostfs -o ${directory} machine ${at}`
    : `busybox mount -o bind ${root}${directory} ${at}`;
}

function rootScript({ kit }: KernelRecord): string {
  const loadOverlay = `busybox insmod ${quoteWord(kit.modules)}/*/kernel/fs/overlayfs/overlay.ko`;
  // pivot_root, not chroot: programs that the kernel starts, such as modprobe, must see the new root.
  return `
busybox() { ${quoteWord(`${kit.tools}/usr/bin/busybox`)} "$@"; }
busybox mount -t proc proc /proc
busybox mount -t tmpfs stage /mnt
cd /mnt
busybox mkdir dev tools system root
busybox mount -t devtmpfs dev dev
${kit.qemu === undefined ? loadOverlay : QEMU_STAGE_SCRIPT}
${mountOfHost(kit, quoteWord(kit.tools), "tools", "/mnt/live")}
busybox mount -t ext4 -o noinit_itable dev/ubda system
busybox mkdir -p system/upper system/work
busybox mount -t overlay -o lowerdir=/mnt/tools:/,upperdir=/mnt/system/upper,workdir=/mnt/system/work root root
cd root
busybox mkdir -p .chassis usr/lib/modules
${mountOfHost(kit, quoteWord(kit.modules), "usr/lib/modules")}
busybox pivot_root . .chassis
unset -f busybox
export PATH=${SYSTEM_PATH}
cd /
busybox mount -t proc proc /proc
busybox mount -t sysfs sysfs /sys
busybox mount -t cgroup2 cgroup2 /sys/fs/cgroup
busybox mount -t devtmpfs dev /dev
mkdir -p /dev/shm /dev/pts
busybox mount -t devpts devpts /dev/pts
for directory in /dev/shm /tmp; do busybox mount -t tmpfs tmpfs $directory; done
busybox mount -t tmpfs -o mode=0755 tmpfs /run
mkdir -m 1777 /run/lock
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
ln -s fd/1 /dev/stdout
ln -s fd/2 /dev/stderr`;
}

/** An interface of user-mode Linux never loses its carrier, so the host gets a veth that is bridged to it. */
function networkScript({ addresses }: HostPlan): string {
  const wiring = addresses.flatMap(({ device, mac }, cable) => [
    `link add cable${cable} type bridge forward_delay 0 mcast_snooping 0`,
    `link add ${plugOf(device)} type veth peer name ${device} address ${mac} netns 1`,
    ...[`cable${cable}`, `vec${cable + 1}`, plugOf(device)].map((name) => `link set ${name} addrgenmode none`),
    ...[`vec${cable + 1}`, plugOf(device)].map((name) => `link set ${name} master cable${cable} up`),
    `link set cable${cable} up`,
  ]);
  const own = addresses.flatMap(({ device, ipv4, ipv6 }) => [
    `link set ${device} up`,
    `address add ${ipv4}/24 brd + dev ${device}`,
    `address add ${ipv6}/64 dev ${device} nodad`,
  ]);
  return `
for number in $(seq 0 ${addresses.length}); do ip link set vec$number netns ${WIRING}; done
ip -netns ${WIRING} -batch - <<END
${[`address add ${AGENT.host}/30 dev vec0`, "link set vec0 up", ...wiring].join("\n")}
END
ip -batch - <<END
${["link set lo up", ...own].join("\n")}
END`;
}

/** The interface in {@link WIRING} that gives an interface of the host its carrier. */
export function plugOf(device: string): string {
  return `plug-${device}`;
}
