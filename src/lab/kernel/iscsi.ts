import { quoteWord } from "../../model/text/quote.ts";

/** Shell scripts for hosts with their own kernel: an iSCSI target (LIO, through configfs) and an initiator. */

export const TARGET_NAME = "iqn.2026-01.lab.muster:storage";

const LOGIN_TRIES = 300;

export interface TargetOptions {
  /** Block devices, or files that have their full size. The first is LUN 0. */
  readonly devices: readonly string[];
  /** One IPv4 address for each path. Several addresses of 127.0.0.0/8 work in a single host. */
  readonly portals: readonly string[];
}

/** The serial number of a LUN. Its identity is the same after a restart of the target. */
function serialOf(lun: number): string {
  return `${lun + 1}`.padStart(8, "0") + "-4d55-5354-4552-000000000000";
}

/** The WWID of a LUN as multipath shows it: LIO's prefix and the first 25 digits of the serial number. */
export function wwidOf(lun: number): string {
  return `36001405${serialOf(lun).replaceAll("-", "").slice(0, 25)}`;
}

/** Exports the devices to every initiator. */
export function targetScript({ devices, portals }: TargetOptions): string {
  const stores = devices.map(
    (device, lun) => `
device=${quoteWord(device)}
if [ -b "$device" ]; then
  store${lun}=$root/core/iblock_0/disk${lun} control="udev_path=$device"
else
  store${lun}=$root/core/fileio_0/disk${lun} control="fd_dev_name=$device,fd_dev_size=$(stat -c %s "$device")"
fi
mkdir -p $store${lun}
echo "$control" > $store${lun}/control
echo 1 > $store${lun}/enable
echo ${serialOf(lun)} > $store${lun}/wwn/vpd_unit_serial`,
  );
  // LIO keeps registrations by portal group: with one group for all paths, one registration would cover them all.
  const groups = portals.map(
    (portal, position) => `
group=$root/iscsi/${TARGET_NAME}/tpgt_${position + 1}
mkdir -p $group/np/${portal}:3260
${devices.map((_, lun) => `mkdir $group/lun/lun_${lun}; ln -s $store${lun} $group/lun/lun_${lun}/disk`).join("\n")}
echo 0 > $group/attrib/authentication
echo 0 > $group/attrib/demo_mode_write_protect
echo 1 > $group/attrib/generate_node_acls
echo 1 > $group/attrib/cache_dynamic_acls
echo 1 > $group/enable`,
  );
  return `
set -eu
modprobe -a configfs target_core_mod target_core_iblock target_core_file iscsi_target_mod
mountpoint -q /sys/kernel/config || mount -t configfs configfs /sys/kernel/config
# Without this directory, registrations that ask to survive a power loss fail.
mkdir -p /var/target/pr
root=/sys/kernel/config/target
${[...stores, ...groups].join("\n")}
`;
}

export interface InitiatorOptions {
  /** The end of the initiator's name. One host can log in under several names, and gets devices for each. */
  readonly name: string;
  readonly portals: readonly string[];
  /** How many LUNs the target has; 1 by default. */
  readonly luns?: number;
  /** Starts udev and multipathd. LUN n is then /dev/mapper/ and {@link wwidOf}(n). Only with one name in a host. */
  readonly hasMultipath?: boolean;
}

/** Logs in on every portal and waits for the devices. Prints a line for each: portal, LUN, device. */
export function initiatorScript(options: InitiatorOptions): string {
  return `${loginScript(options)}\n${devicesScript(options)}`;
}

/** Starts to log in on every portal, and keeps trying in the background while a portal cannot be reached. */
export function loginScript({ name, portals, hasMultipath = false }: InitiatorOptions): string {
  return `${PRELUDE}
daemon() { pidof "\${1##*/}" > /dev/null || setsid --fork "$@" < /dev/null >> "/var/log/\${1##*/}.log" 2>&1; }
modprobe -a iscsi_tcp sd_mod sg
mkdir -p /etc/iscsi /run/lock/iscsi
pidof iscsid > /dev/null || echo InitiatorName=${initiatorName(name)} > /etc/iscsi/initiatorname.iscsi
daemon iscsid --foreground
${hasMultipath ? MULTIPATH_SCRIPT : ""}
{
  iscsiadm -m iface -I ${name} > /dev/null 2>&1 || iscsiadm -m iface -I ${name} -o new
  iscsiadm -m iface -I ${name} -o update -n iface.initiatorname -v ${initiatorName(name)}
} > /dev/null
group=0
for portal in ${portals.join(" ")}; do
  node="iscsiadm -m node -T ${TARGET_NAME} -p $portal:3260,$((group += 1)) -I ${name}"
  $node > /dev/null 2>&1 || $node -o new > /dev/null
  # 15: the session exists.
  setsid --fork sh -c "until $node --login || [ \\$? = 15 ]; do sleep 1; done" < /dev/null >> /var/log/iscsid.log 2>&1
done
`;
}

/** Waits for the devices of {@link loginScript}, a minute or more for each. Prints portal, LUN and device. */
export function devicesScript({ name, portals, luns = 1, hasMultipath = false }: InitiatorOptions): string {
  const all = Array.from({ length: luns }, (_, lun) => lun);
  return `${PRELUDE}
find_device() {
  for session in /sys/class/iscsi_session/*; do
    read -r initiator < $session/initiatorname && read -r tag < $session/tpgt || continue
    [ "$initiator $tag" = "${initiatorName(name)} $group" ] || continue
    for block in $session/device/target*/*:$lun/block/*; do device=/dev/\${block##*/}; done
    [ ! -b "$device" ] || return 0
  done
  return 1
}
group=0
for portal in ${portals.join(" ")}; do
  group=$((group + 1))
  for lun in ${all.join(" ")}; do
    await find_device "for LUN $lun on $portal"
    echo $portal $lun $device
  done
done
${hasMultipath ? all.map((lun) => untilPaths(wwidOf(lun), portals.length)).join("\n") : ""}
`;
}

function initiatorName(name: string): string {
  return `iqn.2026-01.lab.muster:${name}`;
}

const PRELUDE = `
set -eu
await() {
  tries=0
  until "$@" > /dev/null 2>&1; do
    [ $((tries += 1)) -lt ${LOGIN_TRIES} ] || { echo "timed out: $*" >&2; exit 1; }
    sleep 0.2
  done
}`;

const MULTIPATH_SCRIPT = `
modprobe -a dm-multipath dm-service-time dm-round-robin
printf 'defaults {\\n  find_multipaths no\\n}\\nblacklist {\\n  devnode "^(ubd|vd)"\\n}\\n' > /etc/multipath.conf
daemon /lib/systemd/systemd-udevd
await udevadm control --ping
daemon multipathd -d
await multipathd show daemon
# On a whole machine, systemd has started it with the former settings.
[ ! -d /run/systemd/system ] || multipathd reconfigure > /dev/null`;

function untilPaths(wwid: string, count: number): string {
  return `await sh -c 'test -b /dev/mapper/${wwid} && dmsetup deps ${wwid} | grep -q "^${count} dep"'`;
}
