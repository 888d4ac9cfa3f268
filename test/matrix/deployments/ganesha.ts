import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FILE_SERVER_PROGRAMS, HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { SharedDisk } from "../../lab/support/shared-disk.ts";
import { installUnit } from "../../lab/support/units.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import type { Deployment, Site, Workload } from "../site.ts";
import { clusterDaemons, monitor, node, program } from "../victims.ts";

/** nfs-ganesha checks every 10 s whether all clients have reclaimed their state, and allows no open until then. */
const FILES: Workload = {
  role: "files",
  protocol: "nfs",
  address: "10.77.0.61",
  startAllowanceMs: 15_000,
  bootMs: 10_000,
};
const RESOURCE = `${FILES.role} server`;

const POWER_POLL_MS = 250;

const disks = new WeakMap<Site, SharedDisk>();

function diskOf(site: Site): SharedDisk {
  if (!disks.has(site)) {
    const disk = new SharedDisk(join(site.shared, "data.disk"));
    site.cleanups.push(() => disk.close());
    disks.set(site, disk);
  }
  return disks.get(site)!;
}

/** They report the real state of each host. */
async function addFenceAgents(site: Site): Promise<void> {
  const { lab, nodes, shared } = site;
  const notePower = (): void => {
    for (const name of nodes) {
      writeFileSync(join(shared, "next.power"), lab.host(name).isOn ? "on" : "off");
      renameSync(join(shared, "next.power"), join(shared, `${name}.power`));
    }
  };
  notePower();
  const timer = setInterval(notePower, POWER_POLL_MS);
  site.cleanups.push(() => clearInterval(timer));
  for (const name of nodes)
    await site.muster(
      `node set ${name} FenceAgent=fence_dummy FenceParameters=status_file=${shared}/${name}.power FenceDelay=unset`,
    );
  for (const name of nodes) {
    const trustsOthers = async (): Promise<boolean> => {
      const log = await sh(lab.host(name), "journalctl --unit muster");
      return nodes.every((other) => other === name || log.includes(`of ${other}: fence_dummy reports that it is on`));
    };
    await until(`${name} trusts the fence agents`, trustsOthers, { everyMs: ASK_MS });
  }
}

export const ganesha: Deployment = {
  name: "ganesha",
  title: "Three nodes with an NFS share",
  description:
    `\`${FILES.role}\` serves one share with nfs-ganesha, from a disk without reservations. A fence agent ` +
    "reports which hosts are off. The client speaks NFS 4.1, and opens its file for each write. The hosts share " +
    "one kernel, so a loss of power discards no cached data.",
  lab: { hosts: 3, hasSystemd: true },
  needs: [...HOST_PROGRAMS, ...FILE_SERVER_PROGRAMS, "python3", "fence_dummy"],
  workloads: [FILES],
  victims: [
    // The fence agent switches nothing off, so the disk would stay with a host that is only out of reach.
    { ...node("owner"), except: ["pause", "unplug", "one-way"] },
    // `what-if` states no time for these: the disk is free only when that node is back without it.
    ...clusterDaemons("owner").map((victim) => ({ ...victim, waiting: [FILES.role] })),
    monitor("owner"),
    program("ganesha", /^\S*ganesha\.nfsd /, RESOURCE),
  ],
  async prepare(host, site) {
    installUnit(host, site.build.root);
    // The hosts share the machine's /srv, in which the mount point would stay.
    await sh(host, "mount -t tmpfs -o mode=0755 srv /srv; mount --make-shared /srv");
    await diskOf(site).attach(host);
  },
  async setUp(site) {
    await addFenceAgents(site);
    await site.muster(`disk add data ${diskOf(site).id}`);
    await site.muster(`role create ${FILES.role} --template file-server --disk data --address ${FILES.address}`);
    await site.muster(`share add docs --protocol nfs --write ${site.lab.client.addresses[0]!.ipv4}`);
  },
};
