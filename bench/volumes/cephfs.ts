import { FUSE_OPTIONS } from "../../src/drivers/storage/volumes/cephfs/fuse.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { withLab } from "../../test/lab/support/with-lab.ts";
import { sh } from "../../test/storage/rounds/commands.ts";
import { FILE_SYSTEM, prepareHost } from "../../test/volumes/ceph.ts";
import { cephfsRig } from "../../test/volumes/cephfs.ts";
import { openIn } from "../../test/volumes/python.ts";
import { HOSTS, PATH, untilActive } from "../../test/volumes/rig.ts";
import { goal, summarize } from "../report.ts";
import type { CaseResult, Goal } from "../report.ts";
import { printNote } from "../support/options.ts";

/** A volume on CephFS, and the same file system mounted by hand with the same options, on the same hosts. */

const BY_HAND = "/run/by-hand";
const MIB = 8;
/** Single passes differ by a factor of two. */
const PASSES = 101;
const LOCK = "fcntl.flock(f, fcntl.LOCK_EX), os.pwrite(f, b'x', 0), os.fsync(f)";

export async function measureCephfs(trials: number): Promise<{ results: CaseResult[]; goals: Goal[] }> {
  const rig = cephfsRig("standard");
  return withLab({ ...rig.lab, hosts: HOSTS }, async (lab) => {
    const cluster = new LabCluster(lab);
    await rig.setUp(cluster);
    const lengths: number[] = [];
    // The coordinator is the slower case, because another node must take its role first.
    while (lengths.length < trials) {
      const lost = lab.host(await untilActive(lab.host("n1")));
      lengths.push(await pauseMs(lab, lost, `${PATH}/lock-${lengths.length}`));
      await lab.powerOn(lost.name);
      await prepareHost(lost);
      await cluster.muster(lost.name, "node", "start");
    }
    await untilActive(lab.host("n1"));
    for (const host of lab.hosts)
      await sh(
        host,
        `mkdir ${BY_HAND}; ceph-fuse --id muster --client_fs=${FILE_SYSTEM} ${FUSE_OPTIONS.join(" ")} ${BY_HAND}`,
      );
    // Muster does not fence a mount that is not its own.
    const alone = await pauseMs(lab, lab.host("n3"), `${BY_HAND}/lock`);
    const [writes, reads] = [await throughput(lab.host("n1"), "writes"), await throughput(lab.host("n1"), "reads")];
    const ours = summarize("CephFS: power-off to next lock and write, Muster", "ms", lengths);
    const theirs = summarize("CephFS: power-off to next lock and write, Ceph alone", "ms", [alone]);
    return {
      results: [ours, theirs, ...writes, ...reads],
      goals: [
        goal("CephFS: pause after a lost client, Muster / Ceph alone", ours.median / theirs.median, "<= 0.1"),
        goal("CephFS: writes, Muster / by hand", writes[0].median / writes[1].median, ">= 0.95"),
        goal("CephFS: reads, Muster / by hand", reads[0].median / reads[1].median, ">= 0.95"),
      ],
    };
  });
}

/**
 * From the power-off of the holder of a lock until another host has opened, locked and written the file. Ceph alone
 * takes between its session timeout (60 s) and the closing of the session (300 s).
 */
async function pauseMs(lab: Lab, lost: LabHost, path: string): Promise<number> {
  const survivor = lab.hosts.find((host) => host !== lost)!;
  const [holder, next] = [await openIn(lost, path), await openIn(survivor, `${path}-other`)];
  const lock = async (python: typeof holder): Promise<void> => {
    const answer = await python(`(f := os.open('${path}', os.O_RDWR)) and (${LOCK})`);
    if (answer !== "(None, 1, None)") throw new Error(`${path} cannot be locked and written: ${answer}`);
  };
  await lock(holder);
  const offMs = Date.now();
  await Promise.all([lab.powerOff(lost.name), lock(next)]);
  const lengthMs = Date.now() - offMs;
  printNote(`${path}: next lock and write after ${lengthMs} ms`);
  return lengthMs;
}

/** The mounts take turns, also in going first. Each has a file of its own, so neither waits for the other's rights. */
async function throughput(host: LabHost, kind: "writes" | "reads"): Promise<[ours: CaseResult, byHand: CaseResult]> {
  const [ours, byHand] = [`${PATH}/big`, `${BY_HAND}/big-by-hand`].map((file) => ({ file, rates: [] as number[] }));
  for (let pass = 0; pass <= PASSES; pass++)
    for (const { file, rates } of pass % 2 === 0 ? [ours!, byHand!] : [byHand!, ours!]) {
      const files = kind === "writes" ? `if=/dev/zero of=${file} conv=fsync,notrunc` : `if=${file} of=/dev/null`;
      const seconds = /copied, ([\d.]+) s/.exec(await sh(host, `dd ${files} bs=1M count=${MIB} 2>&1`))![1];
      // The first pass allocates the file.
      if (pass > 0) rates.push(MIB / Number(seconds));
    }
  return [
    summarize(`CephFS: ${kind}, Muster`, "MiB/s", ours!.rates),
    summarize(`CephFS: ${kind}, by hand`, "MiB/s", byHand!.rates),
  ];
}
