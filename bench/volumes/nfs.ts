import { createInterface } from "node:readline";
import { MOUNT_OPTIONS } from "../../src/drivers/storage/volumes/nfs/engine.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { withLab } from "../../test/lab/support/with-lab.ts";
import { sh, until } from "../../test/storage/rounds/commands.ts";
import { nfs } from "../../test/volumes/nfs.ts";
import { HOSTS, PATH, untilActive } from "../../test/volumes/rig.ts";
import { goal, summarize } from "../report.ts";
import type { CaseResult, Goal } from "../report.ts";
import { printNote } from "../support/options.ts";
import { useTraffic } from "../support/storage-traffic.ts";
import type { Traffic } from "../support/storage-traffic.ts";

/** A volume on NFS, and the same server moved by hand with the kernel's default grace period, on the same hosts. */

const ADDRESS = "10.77.0.80";
const BY_HAND = "/mnt/by-hand";
const MIB = 32;
const PASSES = 12;

export async function measureNfs(trials: number): Promise<{ results: CaseResult[]; goals: Goal[] }> {
  return withLab({ ...nfs.lab, hosts: HOSTS }, async (lab) => {
    const cluster = new LabCluster(lab);
    await nfs.setUp(cluster);
    const server = lab.host(await untilActive(lab.host("n1")));
    const [next, client] = lab.hosts.filter((host) => host !== server) as [LabHost, LabHost];
    await serveByHand(lab, server, true);
    for (const host of lab.hosts)
      await sh(
        host,
        `mkdir -p ${BY_HAND}; options=${MOUNT_OPTIONS},addr=${ADDRESS},clientaddr=${host.addresses[0]!.ipv4}
        mount -i -t nfs4 -o $options ${ADDRESS}:/ ${BY_HAND}; touch ${BY_HAND}/$(hostname)`,
      );
    await useTraffic(cluster, HOSTS, "plain");
    const rates = await throughput(client, "plain");
    await useTraffic(cluster, HOSTS, "encrypted");
    const tunnelled = await throughput(client, "encrypted");

    // The server that is moved by hand starts at the power-off: no time is counted for detection or a fence.
    const watchers = [PATH, BY_HAND].map((path) => watchOpens(client, path));
    await until("both are in use", () => watchers.every((times) => times.length > 0));
    const offMs = await powerOff(lab, server);
    await serveByHand(lab, next, false);
    const [first, byHand] = await Promise.all(watchers.map((times) => untilOpened(times, offMs)));
    const lengths = [first!];
    for (let lost = server; lengths.length < trials;) {
      await lab.powerOn(lost.name);
      await cluster.muster(lost.name, "node", "start");
      lost = lab.host(await untilActive(lost));
      const times = watchOpens(
        lab.hosts.find((host) => host !== lost)!,
        PATH,
      );
      await until("it is in use", () => times.length > 0);
      lengths.push(await untilOpened(times, await powerOff(lab, lost)));
    }
    const ours = summarize("NFS: power-off to next open, Muster", "ms", lengths);
    const theirs = summarize("NFS: power-off to next open, default grace", "ms", [byHand!]);
    // The mount by hand is always plain, so it takes a change in the machine's load out of the ratio.
    const [writes, reads] = ratiosOf(rates);
    const [tunnelWrites, tunnelReads] = ratiosOf(tunnelled);
    return {
      results: [ours, theirs, ...rates, ...tunnelled],
      goals: [
        goal("NFS: power-off to next open, Muster / default grace", ours.median / theirs.median, "<= 0.3"),
        goal("NFS: plain writes, Muster / by hand", writes, ">= 0.95"),
        goal("NFS: plain reads, Muster / by hand", reads, ">= 0.95"),
        goal("NFS: writes, tunnels / plain", tunnelWrites / writes, ">= 0.8"),
        goal("NFS: reads, tunnels / plain", tunnelReads / reads, ">= 0.8"),
      ],
    };
  });
}

/** Muster / by hand, from the results of {@link throughput}. */
function ratiosOf([writes, ownWrites, reads, ownReads]: readonly CaseResult[]): [writes: number, reads: number] {
  return [writes!.median / ownWrites!.median, reads!.median / ownReads!.median];
}

/** As the agents of other cluster managers do it: the state on the disk, one host name, and a moving address. */
async function serveByHand(lab: Lab, host: LabHost, isNew: boolean): Promise<void> {
  const { device } = lab.storage!.disks[1]!;
  const script = `
    ${isNew ? `mkfs.ext4 -q -E nodiscard ${device}` : `blockdev --flushbufs ${device}`}
    mkdir -p /srv/by-hand /run/rpc_pipefs; mount ${device} /srv/by-hand; mkdir -p /srv/by-hand/state /srv/by-hand/data
    modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; mount -t rpc_pipefs sunrpc /run/rpc_pipefs
    nfsdcld --pipefsdir /run/rpc_pipefs --storagedir /srv/by-hand/state
    exportfs -i -o rw,sync,no_root_squash,no_subtree_check,fsid=0 10.77.0.0/24:/srv/by-hand/data
    rpc.mountd --no-nfs-version 3 --no-udp < /dev/null > /dev/null 2>&1
    unshare --uts sh -c 'hostname by-hand; rpc.nfsd --no-nfs-version 3 16'
    ip address add ${ADDRESS}/24 dev eth0; busybox arping -U -c 1 -w 1 -I eth0 ${ADDRESS} || :`;
  await sh(host, script);
}

/** Both mounts take turns, so that a change in the load of the machine meets both. */
async function throughput(client: LabHost, traffic: Traffic): Promise<CaseResult[]> {
  const results: CaseResult[] = [];
  for (const kind of ["writes", "reads"]) {
    const rates = new Map([PATH, BY_HAND].map((path) => [path, [] as number[]]));
    for (let pass = 0; pass <= PASSES; pass++)
      for (const [path, all] of pass % 2 === 0 ? rates : [...rates].reverse()) {
        const files =
          kind === "writes"
            ? `if=/dev/zero of=${path}/big conv=fsync,notrunc`
            : `if=${path}/big iflag=direct of=/dev/null`;
        const copy = `dd ${files} bs=1M count=${MIB} 2>&1`;
        // The first read after a change of the mount is half as fast, on both of them.
        if (kind === "reads") await sh(client, copy);
        const seconds = /copied, ([\d.]+) s/.exec(await sh(client, copy))![1];
        // The first pass allocates the file.
        if (pass > 0) all.push(MIB / Number(seconds));
      }
    results.push(summarize(`NFS: ${kind}, Muster, ${traffic}`, "MiB/s", rates.get(PATH)!));
    results.push(summarize(`NFS: ${kind}, by hand beside ${traffic}`, "MiB/s", rates.get(BY_HAND)!));
  }
  return results;
}

/** @returns the times at which the host has created a file; the list grows */
function watchOpens(host: LabHost, path: string): number[] {
  const times: number[] = [];
  const script = `while : > ${path}/open-$$-$((count += 1)); do echo; sleep 0.2; done`;
  const child = host.spawn(["sh", "-c", script], { stdio: ["ignore", "pipe", "ignore"] });
  createInterface({ input: child.stdout! }).on("line", () => times.push(Date.now()));
  return times;
}

async function powerOff(lab: Lab, host: LabHost): Promise<number> {
  const offMs = Date.now();
  await lab.powerOff(host.name);
  return offMs;
}

async function untilOpened(times: readonly number[], offMs: number): Promise<number> {
  // An answer that was on its way is not one of the next server.
  const next = (): number | undefined => times.find((atMs) => atMs > offMs + 2_000);
  await until("a file is opened again", () => next() !== undefined);
  printNote(`next open after ${next()! - offMs} ms`);
  return next()! - offMs;
}
