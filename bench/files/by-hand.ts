import { FUSE_OPTIONS } from "../../src/drivers/storage/volumes/cephfs/fuse.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { ADD_USER, QUIET, share } from "../../test/files/plain-samba.ts";
import { addressOf } from "../../test/files/scale-out.ts";
import { sh } from "../../test/storage/rounds/commands.ts";
import { FILE_SYSTEM } from "../../test/volumes/ceph.ts";

/** Samba and CTDB as an administrator sets them up without Muster. */

const MOUNT = "/run/by-hand";

/** Nothing of an earlier Samba may run on the hosts. The cluster lock is a file on CephFS, as CTDB's manual has it. */
export async function startCtdb(lab: Lab, isTuned: boolean): Promise<void> {
  const name = isTuned ? "tuned" : "default";
  const conf = `[cluster]\ncluster lock = ${MOUNT}/${name}.lock\n${isTuned ? "leader timeout = 2\n" : ""}`;
  const tunables = isTuned ? "KeepaliveInterval=1\nKeepaliveLimit=2\nRerecoveryTimeout=1\nMonitorInterval=2\n" : "";
  const clustered =
    "[global]\nclustering = yes\nnetbios name = hand\nvfs objects = fileid\nfileid:algorithm = fsname\n";
  for (const host of lab.hosts) {
    await sh(host, "cat > /etc/ctdb/ctdb.conf", { input: `${conf}[legacy]\nrealtime scheduling = false\n` });
    await sh(host, "cat > /etc/ctdb/ctdb.tunables", { input: tunables });
    await sh(host, "cat > /etc/ctdb/nodes", {
      input: lab.hosts.map((one) => `${addressOf(lab, one.name)}\n`).join(""),
    });
    await sh(host, "cat > /etc/samba/smb.conf", { input: clustered + share(`${MOUNT}/${name}`) });
    await sh(
      host,
      `mkdir -p ${MOUNT} /run/ctdb /run/samba; rm -f /etc/ctdb/events/legacy/*
      ceph-fuse --id muster --client_fs=${FILE_SYSTEM} ${FUSE_OPTIONS.join(" ")} ${MOUNT}
      mkdir -p ${MOUNT}/${name}; ctdbd ${QUIET}`,
    );
  }
  for (const host of lab.hosts) {
    await sh(host, `until ctdb nodestatus all > /dev/null; do sleep 1; done; ${ADD_USER}; smbd ${QUIET}`);
    await sh(host, "until ss -Htln sport = :445 | grep -q .; do sleep 0.1; done");
  }
}

/** A host that does not lead CTDB, which is the faster case. */
export async function followerOf(lab: Lab): Promise<LabHost> {
  return lab.hosts[(Number(await sh(lab.hosts[0]!, "ctdb leader")) + 1) % lab.hosts.length]!;
}

/** @returns the command that fences the mounts of a host at Ceph */
export async function evictionOf(lab: Lab, host: LabHost): Promise<string> {
  type Session = { readonly id: number; readonly inst: string };
  const sessions = JSON.parse(await sh(lab.client, "ceph tell mds.storage session ls")) as Session[];
  const own = sessions.filter(({ inst }) => inst.includes(`${addressOf(lab, host.name)}:`));
  return own.map(({ id }) => `ceph tell mds.storage session evict id=${id}`).join("; ");
}
