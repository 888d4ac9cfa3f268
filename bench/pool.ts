import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import type { OperationView } from "../src/model/operations.ts";
import { sleepMs } from "../src/platform/clock.ts";
import type { Site } from "../test/matrix/site.ts";
import { createPool, diskNamed, GIB, isRedundant, untilPool, withPoolSite } from "../test/matrix/stories/pool-site.ts";
import { sh, until } from "../test/storage/rounds/commands.ts";
import { WITHOUT_UDEV } from "../test/support/lvm.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";
import { TRAFFIC, useTraffic } from "./support/storage-traffic.ts";
import type { Traffic } from "./support/storage-traffic.ts";

/**
 * A pool on two hosts: `sudo npm run bench -- pool` [--only writes|tunnels|pause|large] [--trials 3] [--json]. See
 * docs/benchmarks.md.
 */

const WRITES = 1_000;
const WRITE_TRIALS = 7;
/** The services are busy after their start, and a host has one processor. */
const SETTLE_MS = 15_000;
const VERIFY_POLL_MS = 5_000;

needRoot();
cleanUpAfterExit();
const { trials, json, only } = readOptions();
const parts = chosen(["writes", "tunnels", "pause", "large"], only);

await withPoolSite(["n1", "n2"], { disks: [64 * GIB, GIB], progress: printNote }, async (site) => {
  await createPool(site);
  const writes = parts.includes("writes") ? await writeRates(site) : [];
  const tunnels = parts.includes("tunnels") ? await tunnelCost(site) : { figures: [], goals: [] };
  const pause = parts.includes("pause") ? await volumePauses(site) : { figures: [], goals: [] };
  const large = parts.includes("large") ? await largeDisk(site) : [];
  const ratio = writes.length === 0 ? null : writes[0]!.median / writes[1]!.median;
  const goals = [goal("synchronous writes, pool / by hand", ratio, ">= 0.95"), ...tunnels.goals, ...pause.goals];
  print("pool", [...writes, ...tunnels.figures, ...pause.figures, ...large], goals, json);
});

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

async function volumePauses(site: Site) {
  await site.muster("volume add files --size 256M");
  const plain = await volumePause(site, "plain");
  const encrypted = await volumePause(site, "encrypted");
  await site.muster("volume maintenance files");
  const goals = [goal("pause of a volume, tunnels / plain", encrypted.median / plain.median, "<= 1")];
  return { figures: [encrypted, plain], goals };
}

/** The other node creates a file ten times a second. */
async function volumePause(site: Site, traffic: Traffic) {
  await useTraffic(site.cluster, site.nodes, traffic);
  const pauses: number[] = [];
  for (let trial = 1; trial <= (trials ?? 3); trial++) {
    const coordinator = (await diskNamed(site, "files")).ownerNode!;
    const script =
      "while :; do date | dd of=/ClusterStorage/files/file conv=fsync status=none && echo; sleep 0.1; done";
    const other = site.lab.host(site.nodes.find((node) => node !== coordinator)!);
    const writer = other.spawn(["sh", "-c", `echo $$ > /run/writer; ${script}`], {
      stdio: ["ignore", "pipe", "ignore"],
    });
    const times: number[] = [];
    createInterface(writer.stdout!).on("line", () => times.push(Date.now()));
    await sleepMs(SETTLE_MS);
    await until("the volume takes writes", () => times.at(-1)! > Date.now() - 1_000);
    await site.powerOff(coordinator);
    const offMs = Date.now() + 1_000;
    await until("the volume takes writes again", () => times.at(-1)! > offMs);
    pauses.push(Math.max(...times.slice(1).map((atMs, at) => (atMs > offMs ? atMs - times[at]! : 0))));
    printNote(`trial ${trial}: ${coordinator} was powered off, and the volume paused for ${pauses.at(-1)} ms`);
    await sh(other, "kill $(cat /run/writer)");
    await site.boot(coordinator);
    await untilPool(site, "both copies are complete", isRedundant);
  }
  return summarize(`pause of a volume after the power-off of its coordinator, ${traffic}`, "ms", pauses);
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
