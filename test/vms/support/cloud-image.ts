import { buildCached } from "./guest.ts";

/**
 * Debian 13 with the programs that start its cloud image: an initramfs, systemd, udev, cloud-init, netplan and sshd.
 * Like that image, it lacks the guest agent. Its packages are in apt's cache. It has no boot loader.
 */

const BASE_SCRIPT = String.raw`
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -1)
chmod 755 .
unshare --mount --pid --fork --kill-child mmdebstrap --quiet --mode=root --variant=apt --skip=cleanup/apt \
  --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
  --include=systemd-sysv,udev,dbus,e2fsprogs,fdisk,zstd,sudo,initramfs-tools trixie root "$mirror"`;

const PACKAGES_SCRIPT = String.raw`
cp -a "$1/root" root
printf 'MODULES=list\nCOMPRESSLEVEL=1\n' > root/etc/initramfs-tools/conf.d/small
printf '%s\n' virtio_pci virtio_blk virtio_scsi sr_mod > root/etc/initramfs-tools/modules
DEBIAN_FRONTEND=noninteractive unshare --mount --pid --fork --kill-child --root=root --mount-proc sh -ec '
  get="apt-get -qq --no-install-recommends install"
  $get linux-image-cloud-amd64 cloud-init cloud-guest-utils netplan.io openssh-server
  apt-get clean
  $get --download-only qemu-guest-agent'`;

const IMAGE_SCRIPT = String.raw`
cp -a "$1/root" root
mv root/boot/vmlinuz-* kernel; mv root/boot/initrd.img-* initrd
rm -rf root/etc/ssh/ssh_host_* root/var/lib/dbus/machine-id root/var/lib/apt/lists/* root/etc/hostname
: > root/etc/machine-id; : > root/etc/resolv.conf
echo '127.0.0.1 localhost' > root/etc/hosts
echo '/dev/vda1 / ext4 rw,discard,errors=remount-ro 0 1' > root/etc/fstab
# RSA keys, locales and daily jobs take minutes under emulation.
printf 'ssh_genkeytypes: [ed25519]\nlocale: false\n' > root/etc/cloud/cloud.cfg.d/99-emulation.cfg
systemctl --root=root mask timers.target ldconfig.service e2scrub_reap.service sshd-keygen.service getty.target
systemctl --root=root enable systemd-networkd
truncate --size 1025M raw
echo 'start=2048' | unshare --mount sh -ec 'touch root/raw; mount --bind raw root/raw; chroot root sfdisk -q /raw'
rm root/raw
mkfs.ext4 -q -E offset=1048576,lazy_itable_init=0 -d root raw 1G
qemu-img convert -f raw -O qcow2 raw debian.qcow2
rm -r raw root; chmod -R a+rX .`;

const KERNEL_ARGUMENTS = "root=/dev/vda1 ro console=ttyS0 quiet mitigations=off cryptomgr.notests no_timer_check";

/** Builds the image, unless it is cached. @returns the options of `vm create` that boot it */
export async function cloudImageOptions(): Promise<string[]> {
  // Each step has its own time limit.
  const base = await buildCached("cloud-base", BASE_SCRIPT, [], "");
  const packages = await buildCached("cloud-packages", PACKAGES_SCRIPT, [base], BASE_SCRIPT);
  const built = await buildCached("cloud-image", IMAGE_SCRIPT, [packages], BASE_SCRIPT + PACKAGES_SCRIPT);
  return [
    `--image=${built}/debian.qcow2`,
    `--kernel=${built}/kernel`,
    `--initrd=${built}/initrd`,
    `--append=${KERNEL_ARGUMENTS}`,
  ];
}
