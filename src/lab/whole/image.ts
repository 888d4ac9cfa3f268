import { METAPACKAGES } from "../../model/metapackages.ts";
import type { Metapackage } from "../../model/metapackages.ts";
import { digestOf, part } from "../kernel/cache.ts";
import type { Progress } from "../kernel/cache.ts";
import { CHASSIS } from "../kernel/wire.ts";

/** The system disk of a whole machine: Debian as its installer leaves a server, without Muster. */

export const DEBIAN_RELEASES = { "12": "bookworm", "13": "trixie" } as const;
export type DebianRelease = keyof typeof DEBIAN_RELEASES;

/** The first process. It is the only file of the lab in the image, so a change of the lab needs no new image. */
export const IMAGE_INIT = "/usr/local/sbin/muster-lab-init";
/** Where a whole machine sees the files of its chassis. systemd unmounts nothing below /run/initramfs. */
export const OUTSIDE = "/run/initramfs/muster-lab";

/** Besides the packages of priority "standard". The lab's agent runs on Node, which needs libatomic1. */
const INSTALLED = "apparmor curl dbus e2fsprogs ifupdown libatomic1 linux-image-amd64 openssh-server udev".split(" ");

/** The packages that every node installs with Muster. */
export const NODE_PACKAGES = ["corosync", "iputils-arping", "libbpf1", "ndisc6", "nftables"];

/** A lab has no way out. So these are downloaded for its hosts, with what they depend on. */
const MIRRORED = [
  ...Object.values(METAPACKAGES).flatMap(({ packages }) => packages),
  ...NODE_PACKAGES,
  ..."acl bridge-utils busybox-static ceph-common multipath-tools nginx open-iscsi".split(" "),
  "nvme-cli",
];

/** In Debian 12, this agent comes only with all the others and their many libraries. */
const MIRRORED_SINCE_13 = ["fence-agents-ipmilan", "ipmitool"];

/** For a site that moves in. */
const MIRRORED_IN_12 = ["pacemaker", "pacemaker-cli-utils", "resource-agents"];

const INIT_SCRIPT = `#!/bin/sh
set -e
# hostfs of Linux 6.1 does not know the new mount interface.
export PATH=/usr/sbin:/usr/bin LIBMOUNT_FORCE_MOUNT2=always
[ -e /proc/self ] || mount -n -t proc proc /proc
mountpoint -q /run || mount -n -t tmpfs -o mode=0755,nosuid,nodev tmpfs /run
mkdir -p ${OUTSIDE}
if grep -qw hostfs /proc/filesystems; then
  mount -n -t hostfs -o / outside ${OUTSIDE}
else
  modprobe 9pnet_virtio
  mount -n -t 9p -o trans=virtio,version=9p2000.L,msize=262144,cache=mmap live ${OUTSIDE}
fi
exec sh ${OUTSIDE}${CHASSIS.init}`;

/** A hook of mmdebstrap, which passes the new root and the configuration of apt. */
const MIRROR_HOOK = String.raw`
set -e
mkdir -p "$OUT/mirror/partial"
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get --yes --download-only -o Dir::Cache::Archives="$OUT/mirror" \
  -o APT::Sandbox::User=root install $MIRRORED
cd "$OUT/mirror"
# apt writes the epoch of a version as %3a, and would decode that in an index.
for file in *%*; do mv "$file" "$(echo "$file" | tr -d %)"; done
apt-ftparchive packages . > Packages`;

const BOOTSTRAP_SCRIPT = String.raw`
export OUT
unshare --mount --pid --fork --kill-child mmdebstrap --mode=root --format=directory --variant=standard \
  --dpkgopt=force-unsafe-io --include="$INSTALLED" --customize-hook="$MIRROR_HOOK" \
  --essential-hook='echo man-db man-db/auto-update boolean false | chroot "$1" debconf-set-selections' \
  "$CODENAME" root >&2
for unit in $DISABLED; do rm -f root/etc/systemd/system/*.wants/$unit; done
`;

/** Turns the directory `root` into an image. */
const PACK_SCRIPT = String.raw`printf '%s\n' "$INIT_SCRIPT" | install /dev/stdin root${IMAGE_INIT}
echo 'LABEL=root / ext4 errors=remount-ro 0 1' > root/etc/fstab
# Each host gets an identity of its own, and nothing of the machine that built the image.
rm -f root/var/lib/dbus/machine-id root/etc/ssh/ssh_host_* root/etc/apt/sources.list.d/*
for file in machine-id hostname resolv.conf apt/sources.list; do : > root/etc/$file; done
cp root/boot/vmlinuz-* "$OUT/vmlinuz"
cp root/boot/initrd.img-* "$OUT/initrd"
mke2fs -q -t ext4 -L root -E lazy_itable_init=0 -d root "$OUT/system.img" 16G
`;

/**
 * Builds the image of a release, unless it is cached.
 *
 * @param prepared metapackages whose Debian packages the image has already, with those of a node
 * @returns a directory with `system.img`, Debian's `vmlinuz` and `initrd`, and the flat apt repository `mirror`
 * @throws what {@link part} throws
 */
export function prepareImage(
  release: DebianRelease,
  prepared: readonly Metapackage[],
  progress?: Progress,
): Promise<string> {
  const more = prepared.flatMap(({ packages }) => [...NODE_PACKAGES, ...packages]);
  const variables = {
    CODENAME: DEBIAN_RELEASES[release],
    INSTALLED: [...new Set([...INSTALLED, ...more])].join(),
    // A metapackage leaves the units alone that were enabled before it.
    DISABLED: prepared.flatMap(({ conflictingUnits }) => conflictingUnits).join(" "),
    MIRRORED: [...new Set([...MIRRORED, ...(release === "12" ? MIRRORED_IN_12 : MIRRORED_SINCE_13)])].sort().join(" "),
  };
  return buildImage({ label: release, bootstrap: BOOTSTRAP_SCRIPT, variables }, progress);
}

export interface ImageRecipe {
  /** The release, and what else distinguishes the image. */
  readonly label: string;
  /** Installs Debian in the directory `root`, and passes $MIRROR_HOOK to mmdebstrap. */
  readonly bootstrap: string;
  /** For that script. MIRRORED names the packages of the mirror. */
  readonly variables: Readonly<Record<string, string>>;
}

/** Returns and throws as {@link prepareImage} does. */
export function buildImage({ label, bootstrap, ...recipe }: ImageRecipe, progress?: Progress): Promise<string> {
  const script = bootstrap + PACK_SCRIPT;
  const variables = { ...recipe.variables, MIRROR_HOOK, INIT_SCRIPT };
  const name = `whole-${label}-${digestOf(script + JSON.stringify(variables))}`;
  return part({ name, what: `Installing Debian ${label} in an image (a few minutes)`, script, variables }, progress);
}
