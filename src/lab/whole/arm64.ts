import type { Progress } from "../kernel/cache.ts";
import { unpackPackages } from "../kernel/kit.ts";
import { buildImage, DEBIAN_RELEASES, NODE_PACKAGES } from "./image.ts";

/** A whole machine with an emulated arm64 processor. Its Debian is minimal, because installing it is emulated too. */

const INSTALLED =
  "apt-utils curl dbus e2fsprogs ifupdown iproute2 kmod libatomic1 linux-image-arm64 openssh-client procps " +
  "systemd-sysv";

/** An initramfs with all drivers would take minutes to build, and to unpack at each boot. */
const SETUP_HOOK = String.raw`
mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"
echo MODULES=list > "$1/etc/initramfs-tools/conf.d/lab"
printf '%s\n' virtio_pci virtio_blk ext4 crc32c > "$1/usr/share/initramfs-tools/modules.d/lab"`;

/** The rule of binfmt_misc applies to the whole machine, so it is removed again. */
const WITH_EMULATOR = String.raw`
mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
rule=/proc/sys/fs/binfmt_misc/muster-lab-arm64
trap 'echo -1 > $rule' EXIT
[ -e $rule ] || sed "s|^:qemu-aarch64:|:muster-lab-arm64:|; s|:/usr/[^:]*:.*|:$TOOLS/usr/bin/qemu-aarch64-static:F|" \
  "$TOOLS/usr/lib/binfmt.d/qemu-aarch64.conf" > /proc/sys/fs/binfmt_misc/register
"$@"`;

const BOOTSTRAP_SCRIPT = String.raw`
export OUT
unshare --mount --pid --fork --kill-child sh -ec "$WITH_EMULATOR" - \
  mmdebstrap --mode=root --format=directory --variant=apt --architectures=arm64 --skip=check/qemu \
  --dpkgopt=force-unsafe-io --include="$INSTALLED" --setup-hook="$SETUP_HOOK" --customize-hook="$MIRROR_HOOK" \
  "$CODENAME" root >&2
mkdir "$OUT/lib"
cp -L root/lib/aarch64-linux-gnu/{ld-linux-*,lib{c,dl,gcc_s,m,pthread,rt,stdc++}.so.?} "$OUT/lib"
`;

export interface Arm64Options {
  readonly hosts: readonly string[];
  /** The package `muster` for arm64. */
  readonly packageFile: string;
  /** Node's executable for arm64, in the directory of that package. It runs the agent of the lab. */
  readonly node: string;
}

export interface Arm64Kit {
  /** As from `prepareImage`. Its directory `lib` has the libraries that Node needs. */
  readonly image: string;
  /** Unpacked packages with qemu-system-aarch64, and with qemu-aarch64-static, which runs a single program. */
  readonly qemu: string;
}

/** Fetches and builds what is not in the cache. @throws LabError when a step fails */
export async function prepareArm64(progress?: Progress): Promise<Arm64Kit> {
  const qemu = await unpackPackages(["qemu-system-arm", "qemu-user-static"], "Downloading QEMU for arm64", progress);
  const variables = {
    CODENAME: DEBIAN_RELEASES["13"],
    INSTALLED,
    MIRRORED: [...NODE_PACKAGES, "busybox-static", "openssl"].join(" "),
    TOOLS: qemu,
    SETUP_HOOK,
    WITH_EMULATOR,
  };
  return { qemu, image: await buildImage({ label: "13-arm64", bootstrap: BOOTSTRAP_SCRIPT, variables }, progress) };
}
