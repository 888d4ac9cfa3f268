/** The Debian packages that each feature needs. The build makes the metapackages from this, and messages name them. */

export interface Metapackage {
  /** Completes "what Muster needs for". */
  readonly purpose: string;
  /** The names of the packages in Debian 12 and 13. */
  readonly packages: readonly string[];
  /** Units that these packages may enable, and that take the ports or devices of roles, or listen needlessly. */
  readonly conflictingUnits: readonly string[];
}

/** The NFS packages bring these, which listen on all addresses. Muster uses only NFS 4, which needs none of them. */
const NFS_3_UNITS = ["rpc-statd.service", "rpcbind.service", "rpcbind.socket"];

export const METAPACKAGES: Readonly<Record<string, Metapackage>> = {
  "muster-storage": {
    purpose: "pools, disks and shared volumes",
    packages: [
      "drbd-utils",
      "e2fsprogs",
      "kmod",
      "lvm2",
      "nfs-kernel-server",
      "sg3-utils",
      "thin-provisioning-tools",
      "wireguard-tools",
      "xfsprogs",
    ],
    conflictingUnits: ["drbd.service", "nfs-server.service", ...NFS_3_UNITS],
  },
  "muster-file-server": {
    purpose: "SMB and NFS shares",
    packages: ["ctdb", "nfs-ganesha", "nfs-ganesha-vfs", "samba", "samba-vfs-modules", "smbclient", "wireguard-tools"],
    conflictingUnits: [
      "ctdb.service",
      "nfs-ganesha.service",
      "nfs-ganesha-lock.service",
      "nmbd.service",
      ...NFS_3_UNITS,
      "samba-ad-dc.service",
      "smbd.service",
    ],
  },
  "muster-vm": {
    purpose: "virtual machines",
    packages: ["genisoimage", "ovmf", "qemu-block-extra", "qemu-system-x86", "qemu-utils", "swtpm"],
    conflictingUnits: [],
  },
  "muster-postgresql": {
    purpose: "PostgreSQL databases",
    packages: ["postgresql"],
    conflictingUnits: ["postgresql.service"],
  },
  "muster-containers": {
    purpose: "containers",
    packages: ["catatonit", "conntrack", "crun", "dnsmasq-base", "nftables", "podman", "skopeo"],
    conflictingUnits: [],
  },
  "muster-backup": {
    purpose: "backups",
    packages: ["libnbd-bin", "openssh-client", "restic", "rsync"],
    conflictingUnits: [],
  },
};

/**
 * How to get missing packages, as text whose last words are a command. It names them too, because a machine without
 * Muster's apt repository has no metapackages.
 */
export function installAdvice(...packages: readonly string[]): string {
  const found = Object.entries(METAPACKAGES).find(([, one]) => packages.every((name) => one.packages.includes(name)));
  const names = packages.join(" ");
  if (found === undefined) return `On Debian: apt install ${names}`;
  return `Install ${packages.join(", ")}. With Muster's apt repository: apt install ${found[0]}`;
}
