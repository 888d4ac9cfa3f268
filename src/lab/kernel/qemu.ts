import { closeSync, openSync } from "node:fs";
import { mayHaveKvm } from "../../platform/kvm.ts";

/**
 * QEMU in place of user-mode Linux. Without KVM it emulates the processor, so it runs wherever a program runs, and is
 * several times slower. The files of the machine reach the host through 9p, and the devices get the names of user-mode
 * Linux.
 */

/** The modules that the initial file system needs to mount the machine and the system disk. */
const BOOT_MODULES = "virtio_pci virtio_blk virtio_net 9pnet_virtio 9p overlay crc32c_generic ext4";

/** How the machine is mounted. */
const NINE_P = "trans=virtio,version=9p2000.L,msize=262144";

/** The last three spare an emulated processor the self-tests and the slow clock that it would be given. */
const PARAMETERS = "loglevel=5 panic=-1 mitigations=off net.ifnames=0 cryptomgr.notests tsc=reliable no_timer_check";

const PROCESSOR = "Westmere,+rdrand";
/** QEMU emulates the virtualization of AMD, but not that of Intel. */
const PROCESSOR_WITH_SVM = `${PROCESSOR},vendor=AuthenticAMD,family=23,+svm,+npt,+vgif,+rdtscp`;

/** The chipset has Intel's TCO watchdog. The others are a card, and the controller of IPMI. */
const SERVER_DEVICES = [
  ["-machine", "q35,smm=off", "-global", "ICH9-LPC.noreboot=false"],
  ["-device", "i6300esb"],
  ["-device", "ipmi-bmc-sim,id=bmc", "-device", "isa-ipmi-kcs,bmc=bmc"],
].flat();

const EXPORT = "local,path=/,security_model=none,multidevs=remap";
/** QEMU refuses to create a socket in such an export. In this one, it stores a socket as an ordinary file. */
const STATE = "/var/lib/muster";
const STATE_EXPORT = `local,path=${STATE},security_model=mapped-file,mount_tag=state`;
export const QEMU_STATE_SCRIPT = `busybox mount -t 9p -o ${NINE_P},cache=mmap state ${STATE}`;

/** Fills a part of the kit: Debian's kernel, its modules, and an initial file system. $TOOLS has busybox and kmod. */
export const QEMU_KERNEL_SCRIPT = String.raw`
apt-get -qq download $(apt-cache depends linux-image-amd64 | awk '/Depends: linux-image/ { print $2; exit }')
dpkg-deb --extract linux-image-*.deb "$OUT"
[ -e "$OUT/lib" ] || ln -s usr/lib "$OUT/lib"
mv "$OUT"/boot/vmlinuz-* "$OUT/vmlinuz"
release=$(ls "$OUT/lib/modules")
ln -s "$TOOLS/usr/bin/kmod" depmod
ln -s "$TOOLS/usr/bin/kmod" modprobe
./depmod -b "$OUT" "$release"
mkdir -p initial/machine
cp "$TOOLS/usr/bin/busybox" initial/
{
  echo '#!/busybox sh'
  for module in $(./modprobe -d "$OUT" -S "$release" -a --show-depends ${BOOT_MODULES} |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
    cp "$module" initial/
    echo "/busybox insmod /$(basename "$module")"
  done
  echo '/busybox mount -t 9p -o ro,${NINE_P},cache=loose machine /machine'
  echo 'exec /busybox switch_root /machine "$next"'
} > initial/init
chmod +x initial/init
(cd initial; find . | ./busybox cpio -o -H newc) > "$OUT/initrd"
`;

export interface QemuVm {
  /** A directory with `vmlinuz` and `initrd`. */
  readonly kernel: string;
  /** The unpacked packages of QEMU. */
  readonly qemu: string;
  readonly memoryMb: number;
  /** For the command line of the kernel. */
  readonly parameters: readonly string[];
  readonly disks: readonly { readonly file: string; readonly serial: string }[];
  readonly taps: readonly string[];
  /** The path of its socket for QMP. */
  readonly monitor: string;
  /** The VM has three watchdogs, and can run guests with KVM. */
  readonly hasHardware: boolean;
  /** The VM has an arm64 processor, which is always emulated. It then has none of the hardware of `hasHardware`. */
  readonly isArm64?: boolean;
}

/** Whether QEMU can use KVM. */
export function hasKvm(): boolean {
  try {
    closeSync(openSync("/dev/kvm", "r+"));
    return mayHaveKvm();
  } catch {
    return false;
  }
}

/** The program, and its options for the processor and the board. */
function boardArgs({ isArm64, hasHardware }: QemuVm): string[] {
  const emulation = ["-accel", "tcg,tb-size=1024", "-cpu"];
  if (isArm64 === true) return ["qemu-system-aarch64", "-machine", "virt", ...emulation, "cortex-a72"];
  return [
    "qemu-system-x86_64",
    ...(hasKvm() ? ["-accel", "kvm", "-cpu", "host"] : [...emulation, hasHardware ? PROCESSOR_WITH_SVM : PROCESSOR]),
    ...(hasHardware ? SERVER_DEVICES : []),
  ];
}

/** The command that runs a host. QEMU exits when the host resets or panics. */
export function qemuArgs(vm: QemuVm): string[] {
  const { kernel, qemu, memoryMb, parameters, disks, taps, monitor, isArm64 = false } = vm;
  const escaped = (path: string): string => path.replaceAll(",", ",,");
  return [
    ["env", `PATH=${qemu}/usr/bin:/usr/bin`, `LD_LIBRARY_PATH=${qemu}/usr/lib/x86_64-linux-gnu`],
    [`QEMU_MODULE_DIR=${qemu}/usr/lib/x86_64-linux-gnu/qemu`, ...boardArgs(vm)],
    ["qemu", "seabios"].flatMap((name) => ["-L", `${qemu}/usr/share/${name}`]),
    ["-qmp", `unix:${escaped(monitor)},server=on,wait=off`],
    ["-m", `${memoryMb}M`],
    ["-nodefaults", "-no-reboot", "-display", "none", "-serial", "stdio"],
    ["-kernel", `${kernel}/vmlinuz`, "-initrd", `${kernel}/initrd`],
    ["-append", [`console=${isArm64 ? "ttyAMA0" : "ttyS0"}`, PARAMETERS, ...parameters].join(" ")],
    ["machine,readonly=on", "live"].flatMap((tag) => ["-virtfs", `${EXPORT},mount_tag=${tag}`]),
    ["-virtfs", STATE_EXPORT],
    disks.flatMap(({ file, serial }, position) => [
      "-drive",
      `if=none,id=disk${position},format=raw,discard=unmap,file.locking=off,file=${escaped(file)}`,
      "-device",
      `virtio-blk-pci,drive=disk${position},serial=${serial}`,
    ]),
    taps.flatMap((tap) => [
      "-netdev",
      `tap,id=${tap},ifname=${tap},script=no,downscript=no`,
      "-device",
      `virtio-net-pci,netdev=${tap},romfile=`,
    ]),
  ].flat();
}

/**
 * For the first process, in its staging directory. Mounts the machine a second time, uncached, for files that others
 * change, and gives the disks and the interfaces the names that they have in user-mode Linux.
 */
export const QEMU_STAGE_SCRIPT = `
busybox mkdir live
busybox mount -t 9p -o ${NINE_P},cache=mmap live live
for disk in dev/vd?; do busybox ln -s "\${disk#dev/}" "dev/ubd\${disk#dev/vd}"; done
for number in $(busybox sed -n 's/^ *eth\\([0-9]*\\):.*/\\1/p' /proc/net/dev); do
  busybox ip link set eth$number name vec$number
done`;
