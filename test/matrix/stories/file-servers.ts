import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { sh } from "../../storage/rounds/commands.ts";

/** File servers that Muster does not manage, on the host "nas" of a lab with kernels and a disk. */

/** Where the nodes mount the share. */
export const PATH = "/mnt/nas";

export interface FileServer {
  /** A script that serves /srv/nas. */
  readonly start: string;
  /** The arguments of mount(8), which end with options. */
  mount(address: string): string;
  /** Mount options that allow a live migration, and some that do not. */
  readonly options: { readonly fit: string; readonly unfit: string };
}

export const SERVERS = {
  nfs: {
    start: `modprobe nfsd; mkdir -p /var/lib/nfs; touch /var/lib/nfs/etab; mount -t nfsd nfsd /proc/fs/nfsd
      exportfs -i -o rw,sync,no_root_squash,no_subtree_check,fsid=0 '*:/srv/nas'
      rpc.mountd -N 3; rpc.nfsd -N 3 -G 10 -L 10 4`,
    mount: (address: string) => `-t nfs4 ${address}:/ ${PATH} -o vers=4.2,nocto,actimeo=600`,
    options: { fit: "hard", unfit: "soft" },
  },
  smb: {
    start: `mkdir -p /run/samba /var/log/samba /var/lib/samba/private
      printf '%s\\n' '[global]' 'map to guest = Bad User' 'load printers = no' \\
        '[vms]' 'path = /srv/nas' 'read only = no' 'guest ok = yes' 'force user = root' > /tmp/smb.conf
      smbd --daemon --configfile=/tmp/smb.conf`,
    mount: (address: string) => `-i -t cifs //${address}/vms ${PATH} -o username=guest,password=,actimeo=600`,
    options: { fit: "hard,nobrl", unfit: "soft,nobrl" },
  },
} as const;

/** Formats the disk, and serves it. */
export async function startServer(lab: Lab, server: FileServer): Promise<void> {
  const format = "mkfs.ext4 -q /dev/ubdb; mkdir -p /srv/nas; mount /dev/ubdb /srv/nas";
  await sh(lab.host("nas"), `set -e; ${format}; { ${server.start}; } > /tmp/server.log 2>&1 < /dev/null`);
}

/** Replaces an earlier mount. */
export async function mount(lab: Lab, server: FileServer, host: LabHost, options: string): Promise<void> {
  const command = `mount ${server.mount(lab.host("nas").addresses[0]!.ipv4)},${options}`;
  await sh(host, `mkdir -p ${PATH}; ! mountpoint -q ${PATH} || umount ${PATH}; ${command}`);
}
