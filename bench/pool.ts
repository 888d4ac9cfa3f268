import assert from "node:assert/strict";
import type { OperationView } from "../src/model/operations.ts";
import { sleepMs } from "../src/platform/clock.ts";
import { PROFILE } from "../test/matrix/site.ts";
import type { Site } from "../test/matrix/site.ts";
import { createPool, diskNamed, GIB, isRedundant, untilPool, withPoolSite } from "../test/matrix/stories/pool-site.ts";
import { sh, until } from "../test/storage/rounds/commands.ts";
import { WITHOUT_UDEV } from "../test/support/lvm.ts";
import { measureFailover } from "./pool/failover.ts";
import { measurePause } from "./pool/pause.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { earlierBuild } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";
import { TRAFFIC, useTraffic } from "./support/storage-traffic.ts";

/**
 * A pool on two hosts: `sudo npm run bench -- pool` [--only writes|tunnels|failover|pause|large] [--only standard]
 * [--against COMMIT] [--trials 3] [--json]. See docs/benchmarks.md.
 */

/** Even numbers, so that each node fails equally often. */
const FAILOVER_TRIALS = 12;
const PAUSE_TRIALS = 4;
const WRITES = 1_000;
const WRITE_TRIALS = 7;
/** The services are busy after their start, and a host has one processor. */
const SETTLE_MS = 15_000;
const VERIFY_POLL_MS = 5_000;

needRoot();
cleanUpAfterExit();
const { trials, json, only, against } = readOptions();
const parts = chosen(["writes", "tunnels", "failover", "pause", "large"], only);
const profile = only.includes("standard") ? "standard" : PROFILE;
const earlier = against === null ? null : earlierBuild(against);

const measured: { figures: readonly CaseResult[]; goals: readonly Goal[] }[] = [];
if (parts.includes("failover")) measured.push(await measureFailover(profile, trials ?? FAILOVER_TRIALS, only));
if (parts.includes("pause")) measured.push(await measurePause(profile, trials ?? PAUSE_TRIALS, earlier));
if (["writes", "tunnels", "large"].some((part) => parts.includes(part)))
  await withPoolSite(["n1", "n2"], { disks: [64 * GIB, GIB], progress: printNote }, async (site) => {
    await createPool(site);
    if (parts.includes("writes")) {
      const figures = await writeRates(site);
      const ratio = figures[0]!.median / figures[1]!.median;
      measured.push({ figures, goals: [goal("synchronous writes, pool / by hand", ratio, ">= 0.95")] });
    }
    if (parts.includes("tunnels")) measured.push(await tunnelCost(site));
    if (parts.includes("large")) measured.push({ figures: await largeDisk(site), goals: [] });
  });
print(
  "pool",
  measured.flatMap(({ figures }) => figures),
  measured.flatMap(({ goals }) => goals),
  json,
);

/** The same thin pool and DRBD on the hosts' second disks, mounted at /srv/hand on n1. */
async function setUpByHand({ lab }: Site): Promise<void> {
  const addressOf = (name: string): string => `ipv4:${lab.host(name).addresses[0]!.ipv4}:7700`;
  for (const [own, peer] of [
    ["n1", "n2"],
    ["n2", "n1"],
  ] as const)
    await sh(
      lab.host(own),
      `${WITHOUT_UDEV}
      lvm vgcreate hand /dev/ubdc; lvm lvcreate --type thin-pool -L 600M -c 256K -Zy -n pool hand
      lvm lvcreate -V 256M -n data --thinpool hand/pool; lvm lvcreate -V 4M -n metadata --thinpool hand/pool
      # DRBD's events for other resources go to drbdadm, which has no configuration.
      ln -s /bin/true /usr/local/sbin/drbdadm
      drbdmeta --force 1 v08 /dev/hand/metadata flex-external create-md
      drbdsetup new-resource hand; drbdsetup new-minor hand 1 0
    drbdmeta 1 v08 /dev/hand/metadata flex-external apply-al
      drbdsetup attach 1 /dev/hand/data /dev/hand/metadata flexible
      drbdsetup connect hand ${addressOf(own)} ${addressOf(peer)} --protocol=C`,
    );
  await sh(
    lab.host("n1"),
    `drbdsetup wait-connect 1; drbdsetup new-current-uuid 1 --clear-bitmap; sleep 1; drbdsetup primary 1
    mkfs.ext4 -q -E nodiscard -O ea_inode /dev/drbd1; mkdir -p /srv/hand; mount /dev/drbd1 /srv/hand`,
  );
}

/** Pages are written as a database writes its log, to both disks in turn. The first pass allocates the file. */
async function writeRates(site: Site) {
  await site.muster("role create pool --size 256M --preferred-owners n1 -- sleep infinity");
  await setUpByHand(site);
  await sleepMs(SETTLE_MS);
  const rates = { pool: [] as number[], hand: [] as number[] };
  for (let pass = 0; pass <= WRITE_TRIALS; pass++)
    for (const name of ["pool", "hand"] as const) {
      const write = `dd if=/dev/zero of=/srv/${name}/writes bs=8k count=${WRITES} oflag=direct,dsync conv=notrunc 2>&1`;
      const seconds = /copied, ([\d.]+) s/.exec(await sh(site.lab.host("n1"), write))![1];
      if (pass > 0) rates[name].push(WRITES / Number(seconds));
    }
  await site.muster("role stop pool");
  return [
    summarize("synchronous writes, pool", "1/s", rates.pool),
    summarize("synchronous writes, by hand", "1/s", rates.hand),
  ];
}

/** The same writes to a volume through the tunnels and on a private network, in turn. */
async function tunnelCost(site: Site) {
  await site.muster("volume add cost --size 256M");
  const coordinator = (await diskNamed(site, "cost")).ownerNode!;
  const other = site.nodes.find((node) => node !== coordinator)!;
  const loads = [
    { name: "large writes to a disk", host: coordinator, blocks: "bs=1M count=32" },
    { name: "small writes to a disk", host: coordinator, blocks: "bs=8k count=500" },
    { name: "large writes from the other node", host: other, blocks: "bs=1M count=32" },
  ].map((load) => ({ ...load, plain: [] as number[], encrypted: [] as number[] }));
  for (let pass = 0; pass <= (trials ?? 3); pass++)
    for (const traffic of TRAFFIC) {
      await useTraffic(site.cluster, site.nodes, traffic);
      for (const load of loads) {
        const write = `dd if=/dev/zero of=/ClusterStorage/cost/f ${load.blocks} oflag=direct,dsync conv=notrunc 2>&1`;
        const [, bytes, seconds] = /(\d+) bytes .*copied, ([\d.]+) s/.exec(await sh(site.lab.host(load.host), write))!;
        if (pass > 0) load[traffic].push(Number(bytes) / Number(seconds) / 2 ** 20);
      }
    }
  await site.muster("volume maintenance cost");
  const pairs = loads.map(({ name, plain, encrypted }) => ({
    name,
    both: [summarize(`${name}, in tunnels`, "MiB/s", encrypted), summarize(`${name}, plain`, "MiB/s", plain)] as const,
  }));
  const goals = pairs.map(({ name, both }) =>
    goal(`${name}, tunnels / plain`, both[0].median / both[1].median, ">= 0.8"),
  );
  return { figures: pairs.flatMap(({ both }) => both), goals };
}

/** A new disk of 50 GiB loses its owner at once. Then its copies are compared. */
async function largeDisk(site: Site) {
  const beganMs = Date.now();
  await site.muster("role create large --size 50G --preferred-owners n1 -- sleep infinity");
  const createdMs = Date.now();
  await sh(site.lab.host("n1"), "echo kept | dd of=/srv/large/file conv=fsync status=none");
  await site.powerOff("n1");
  await until(
    "the disk is on n2",
    async () => (await site.lab.host("n2").run(["grep", "-q", "kept", "/srv/large/file"])).code === 0,
    { everyMs: 500 },
  );
  const movedMs = Date.now();
  await site.boot("n1");
  await untilPool(site, "both copies are complete", isRedundant);
  // Otherwise the comparison is limited while ext4 initializes its inode tables.
  await site.muster("role stop large");
  await site.muster("disk verify large-data");
  printNote("The copies of 50 GiB are being compared.");
  let verification: OperationView | undefined;
  while ((verification?.status ?? "running") === "running") {
    await sleepMs(VERIFY_POLL_MS);
    verification = (await site.ask<OperationView[]>("/operations"))?.findLast(({ kind }) => kind === "disk.verify");
  }
  assert.equal(verification!.result, "The copies are equal.");
  return [
    summarize("50 GiB: from the command to a running role with two copies", "ms", [createdMs - beganMs]),
    summarize("50 GiB: failover right afterwards", "ms", [movedMs - createdMs]),
    summarize("50 GiB: verification", "ms", [verification!.finishedAtWallMs! - verification!.beganAtWallMs]),
  ];
}
