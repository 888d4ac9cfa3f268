import { guestArguments, buildCached, testGuest } from "./guest.ts";

/** The test guest as a stand-in for Windows Setup: on a CD, with Debian's signed loaders, and without virtio drivers. */

export const SIGNED_GUEST = { address: "10.79.0.90", memory: "512M" } as const;

const BUILD_SCRIPT = String.raw`
depends() { apt-cache depends "$1" | awk -v name="$2" '$1 == "Depends:" && $2 ~ name { print $2; exit }'; }
mkdir -p work/all work/root work/cd/boot/grub work/cd/.disk work/other; cd work
apt-get -qq -o APT::Sandbox::User=root download $(depends linux-image-amd64 ^linux-image) shim-signed grub-efi-amd64-signed
for package in *.deb; do dpkg-deb --extract $package all; done
(cd root; cpio --quiet --extract < "$1"; rm modules/*; echo 'sleep 1000' > bin/qemu-ga)
version=$(ls all/lib/modules)
depmod -b all $version
number=100
for module in $(modprobe -d all -S $version --show-depends -a ahci sd_mod sr_mod e1000e crc32c_generic ext4 evdev button \
    efivarfs tpm_tis | awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
  number=$((number + 1)); cp $module root/modules/$number-$(basename $module)
done
(cd root; find . | cpio --quiet --create --format newc) > cd/initrd
cp all/boot/vmlinuz-$version cd/kernel
echo test > cd/.disk/info
printf 'linux /kernel %s\ninitrd /initrd\nboot\n' "$2" > cd/boot/grub/grub.cfg
grub=all/usr/lib/grub/x86_64-efi-signed/gcdx64.efi.signed
cd_image() {
  mformat -i $1/efi.img -C -T 16384 -h 64 -s 32 ::; mmd -i $1/efi.img EFI EFI/BOOT
  mcopy -i $1/efi.img $2 ::EFI/BOOT/BOOTX64.EFI; mcopy -i $1/efi.img $grub ::EFI/BOOT/grubx64.efi
  genisoimage -quiet -rock -efi-boot efi.img -no-emul-boot -o ../$3 $1
}
cd_image cd all/usr/lib/shim/shimx64.efi.signed signed.iso
cd_image other $grub untrusted.iso
cd ..; rm -r work; chmod -R a+rX .`;

/** @returns `untrusted` has a loader that only Debian has signed, which the firmware does not trust by itself */
export async function signedGuest(): Promise<{ readonly signed: string; readonly untrusted: string }> {
  const args = [(await testGuest()).initrd, guestArguments(`addr=${SIGNED_GUEST.address}/24`)];
  const directory = await buildCached("signed-guest", BUILD_SCRIPT, args, args.join());
  return { signed: `${directory}/signed.iso`, untrusted: `${directory}/untrusted.iso` };
}
