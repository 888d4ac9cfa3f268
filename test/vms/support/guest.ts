import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { SYSTEM_PATH } from "../../../src/platform/executables.ts";

/** A Linux guest without a root disk, made of Debian's packages. guest-init.sh defines what it does. */

/** In MiB. */
export const GUEST_MEMORY = 112;
export const GUEST_PORTS = { echo: 7, shell: 8, lines: 9 } as const;

const CACHE = fileURLToPath(new URL("../../../.lab-cache", import.meta.url));
const INIT = fileURLToPath(new URL("guest-init.sh", import.meta.url));
const KERNEL_ARGUMENTS = "console=ttyS0 quiet mitigations=off cryptomgr.notests no_timer_check";
const BUILD_LIMIT_MS = 1_200_000;

/** Debian's ordinary kernel takes five times as long to boot as the cloud kernel. */
const BUILD_SCRIPT = String.raw`
depends() { apt-cache depends "$1" | awk -v name="$2" '$1 ~ /Depends:$/ && $2 ~ name { print $2; exit }'; }
mkdir work; cd work
apt-get -qq -o APT::Sandbox::User=root download $(depends linux-image-cloud-amd64 ^linux-image) \
  $(depends sg3-utils ^libsgutils) $(depends qemu-guest-agent ^libglib) sg3-utils busybox-static qemu-guest-agent \
  libpcre2-8-0 libnuma1 liburing2 libudev1 e2fsprogs $(depends e2fsprogs ^libext2fs)
mkdir -p all/usr/bin all/usr/sbin all/usr/lib root/bin root/modules root/dev root/proc root/sys root/run root/data
for directory in bin sbin lib; do ln -s usr/$directory all/$directory; done
for package in *.deb; do dpkg-deb --fsys-tarfile $package | tar --extract --keep-directory-symlink --directory all; done
cp all/bin/busybox all/sbin/qemu-ga all/bin/sg_persist all/bin/sg_dd all/bin/sg_turs root/bin
cp all/sbin/mke2fs root/bin/mkfs.ext4; install -D -m 644 -t root/etc all/etc/mke2fs.conf
for library in $(LD_LIBRARY_PATH=$PWD/all/lib/x86_64-linux-gnu ldd root/bin/qemu-ga root/bin/sg_* root/bin/mkfs.ext4 |
    grep -o '[[:space:]]/[^ ]*' | sort -u); do
  case $library in
    */ld-linux*) install -D $library root$library ;;
    *) install -D -t root/lib/x86_64-linux-gnu $library ;;
  esac
done
version=$(ls all/lib/modules)
depmod -b all $version
number=100
for module in $(modprobe -d all -S $version --show-depends -a virtio_pci virtio_blk virtio_net virtio_console evdev \
    button pvpanic-mmio virtio_scsi sd_mod sg sr_mod isofs efivarfs |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
  number=$((number + 1)); cp $module root/modules/$number-$(basename $module)
done
install "$1" root/init
(cd root; find . | bin/busybox cpio -o -H newc) > ../initrd
cp all/boot/vmlinuz-$version ../kernel
cd ..; rm -r work; chmod -R a+rX .`;

/** Builds the guest, unless it is cached. Every lab host sees the files. */
export async function testGuest(): Promise<{ readonly kernel: string; readonly initrd: string }> {
  const directory = await buildCached("guest", BUILD_SCRIPT, [INIT], readFileSync(INIT, "utf8"));
  return { kernel: join(directory, "kernel"), initrd: join(directory, "initrd") };
}

/** In sectors. The boot files are in the first. The second is empty. */
const PARTITIONS = { boot: { start: 2_048, count: 96_256 }, data: { start: 98_304, count: 131_072 } } as const;

const IMAGE_SCRIPT = String.raw`
mkdir work; cd work
apt-get -qq -o APT::Sandbox::User=root download syslinux syslinux-common mtools
for package in *.deb; do dpkg-deb --extract $package all; done
export PATH=$PWD/all/usr/bin:$PATH MTOOLS_SKIP_CHECK=1
printf 'default guest\nlabel guest\nlinux kernel\ninitrd initrd\nappend %s\n' "$3" > syslinux.cfg
mformat -C -i boot -T ${PARTITIONS.boot.count} -h 64 -s 32 -H ${PARTITIONS.boot.start} ::
mcopy -i boot "$1" "$2" syslinux.cfg ::
syslinux --install boot
echo "$4" | base64 -d > disk
dd status=none conv=notrunc if=all/usr/lib/syslinux/mbr/mbr.bin of=disk
dd status=none conv=sparse if=boot of=disk seek=${PARTITIONS.boot.start}
truncate --size ${(PARTITIONS.data.start + PARTITIONS.data.count) * 512} disk
qemu-img convert -f raw -O qcow2 disk ../guest.qcow2
cd ..; rm -r work; chmod -R a+rX .`;

/**
 * Builds a qcow2 image of 112 MiB from which a BIOS boots the guest, unless it is cached. At its first boot the guest
 * makes /data in clusters that the image has not allocated. Every lab host that sees the repository sees the file.
 *
 * @param address of the guest, in a network of /24: "10.77.0.80"
 * @returns the path of the image
 */
export async function bootableGuest(address: string): Promise<string> {
  const { kernel, initrd } = await testGuest();
  const args = [kernel, initrd, `${KERNEL_ARGUMENTS} addr=${address}/24 data=/dev/vda2`, partitionTable()];
  return join(await buildCached("bootable", IMAGE_SCRIPT, args, String(args)), "guest.qcow2");
}

/** A master boot record without code, in base64. */
function partitionTable(): string {
  const sector = Buffer.alloc(512);
  for (const [offset, flags, type, { start, count }] of [
    [446, 0x80, 0x0e, PARTITIONS.boot],
    [462, 0, 0x83, PARTITIONS.data],
  ] as const) {
    sector.set([flags, 0, 0, 0, type], offset);
    sector.writeUInt32LE(start, offset + 8);
    sector.writeUInt32LE(count, offset + 12);
  }
  sector.write("55aa", 510, "hex");
  return sector.toString("base64");
}

/** Runs a script in a new directory, once for each script and `version`. @returns that directory */
export async function buildCached(
  name: string,
  script: string,
  args: readonly string[],
  version: string,
): Promise<string> {
  const digest = createHash("sha256").update(script).update(version).digest("hex");
  const directory = join(CACHE, `${name}-${digest.slice(0, 12)}`);
  if (!existsSync(directory)) {
    mkdirSync(CACHE, { recursive: true });
    const cwd = mkdtempSync(join(CACHE, "building-"));
    try {
      const env = { ...process.env, PATH: SYSTEM_PATH, LC_ALL: "C" };
      await promisify(execFile)("sh", ["-ec", script, "sh", ...args], { cwd, env, timeout: BUILD_LIMIT_MS });
      if (!existsSync(directory)) renameSync(cwd, directory);
    } finally {
      rmSync(cwd, { recursive: true, force: true });
    }
  }
  return directory;
}

/** The kernel's command line. @param args settings of guest-init.sh, such as "addr=10.79.0.100/24" */
export function guestArguments(...args: readonly string[]): string {
  // With init_on_free, a migration need not send the memory that the boot has used.
  return [KERNEL_ARGUMENTS, "init_on_free=1", ...args].join(" ");
}
