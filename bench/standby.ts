import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS, PATRONI_PROGRAMS } from "../scripts/testing/suites.ts";
import type { Lab } from "../src/lab/lab.ts";
import { standardNetworks } from "../src/lab/plan.ts";
import { REPLICAS_ROOT } from "../src/model/replicas/postgresql.ts";
import { sleepMs } from "../src/platform/clock.ts";
import { MAP, Site } from "../test/backups/support/sites.ts";
import { startTarget } from "../test/backups/support/targets.ts";
import { nowMs } from "../test/lab/support/clock.ts";
import { setDistance } from "../test/lab/support/distance.ts";
import { SharedDisk } from "../test/lab/support/shared-disk.ts";
import { installUnit } from "../test/lab/support/units.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { Patroni } from "../test/postgresql/support/patroni.ts";
import { PROGRAMS } from "../test/postgresql/support/site.ts";
import { shWith } from "../test/support/sh.ts";
import { until } from "../test/support/until.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";

/** `sudo npm run bench -- standby` [--only muster|patroni] [--only small] [--trials 3] [--json]. */

const LIMIT_MS = 900_000;
const DISTANCE = { roundTripMs: 50 };
const RATE = 200;
const LOAD_S = 10;
const LOAD_RUNS = 3;
const [FIRST, SECOND] = [64, 80];
const FIRST_NODES = ["n1", "n2"];
const sh = shWith({ limitMs: LIMIT_MS, stopsAtError: true });

needRoot();
const options = readOptions();
const parts = chosen(["muster", "patroni"], options.only);
/** Half of the data are a database, with 15 MB for each unit of pgbench's scale, and half are files of 1 MB. */
const SIZE = options.only.includes("small") ? { scale: 1, files: 15 } : { scale: 68, files: 1_024 };
install([...HOST_PROGRAMS, ...PATRONI_PROGRAMS, "psql", "restic", "busybox", "mkfs.ext4", "systemctl", "dbus-daemon"]);
cleanUpAfterExit();

const urlOf = (address: string): string => `postgresql://postgres@${address}/postgres`;
const databaseAt = (site: number): string => urlOf(`10.77.0.${site + 2}`);

function fill(lab: Lab, url: string, scale: number): Promise<string> {
  const ledger = `${PROGRAMS}/psql -Xq ${url} -c 'create table ledger (id bigserial)' -c checkpoint`;
  return sh(lab.client, `${PROGRAMS}/pgbench --initialize --quiet --scale ${scale} ${url}; ${ledger}`);
}

/** Commits at a steady rate, until the first site has lost power. @returns the number of acknowledged commits */
async function writeUntilLoss(lab: Lab, url: string, hosts: readonly string[]): Promise<number> {
  const bench = `cd $(mktemp -d); echo 'insert into ledger default values' > script
    timeout -s INT 20 ${PROGRAMS}/pgbench -n -f script -R ${RATE} -c 4 -T 12 -l \\
      '${url}?tcp_user_timeout=1000' > out 2>&1 || :
    cat pgbench_log.* | wc -l`;
  const acknowledged = sh(lab.client, bench);
  await sleepMs(8_000);
  await lab.powerOff(...hosts);
  return Number(await acknowledged);
}

async function rowsAt(lab: Lab, url: string): Promise<number> {
  return Number(await sh(lab.client, `${PROGRAMS}/psql -XAt ${url} -c 'select count(*) from ledger'`));
}

/** A command that writes to the database and reads a file. */
function probeOf(site: number): string {
  return `PGCONNECT_TIMEOUT=1 ${PROGRAMS}/psql -Xq ${databaseAt(site)} -c 'delete from ledger where false' \\
    2> /dev/null && curl -sf -m 1 -o /dev/null http://10.77.0.${site + 1}/1`;
}

async function untilServed(lab: Lab, command: Promise<unknown>, site = SECOND): Promise<number> {
  const beganAtMs = nowMs();
  const probe = `until ${probeOf(site)}; do sleep 0.05; done`;
  const [tookMs] = await Promise.all([sh(lab.client, probe).then(() => nowMs() - beganAtMs), command]);
  return tookMs;
}

/** The processor time of all processes of the standby, and of the programs that stand in for the line to it. */
async function ticksOfStandby(lab: Lab): Promise<number> {
  const sum = "2> /dev/null | sed 's/.*) //' | awk '{ s += $12 + $13 + $14 + $15 } END { print s + 0 }'";
  const ofLine = `for id in $(pgrep -f '[d]istance.py'); do cat /proc/$id/stat; done ${sum}`;
  const ticks = [
    sh(lab.host("far"), `cat /proc/[0-9]*/stat ${sum}`),
    ...FIRST_NODES.map((n) => sh(lab.host(n), ofLine)),
  ];
  return (await Promise.all(ticks)).reduce((total, text) => total + Number(text), 0);
}

/** The transactions of pgbench for each second of the processors that the first site and its client have had. */
async function throughput(lab: Lab): Promise<number> {
  // After a checkpoint, as after a backup, each first write to a page logs all of it. So every run begins there.
  await sh(lab.client, `${PROGRAMS}/psql -Xq ${databaseAt(FIRST)} -c checkpoint; sync`);
  const before = await ticksOfStandby(lab);
  const text = await sh(lab.client, `${PROGRAMS}/pgbench -n -c 8 -j 2 -T ${LOAD_S} ${databaseAt(FIRST)}`);
  const share = ((await ticksOfStandby(lab)) - before) / 100 / LOAD_S / availableParallelism();
  const measured = Number(/tps = ([\d.]+)/.exec(text)![1]);
  printNote(`${Math.round(measured)} tps, while the standby had ${Math.round(100 * share)} % of the processors`);
  return measured / (1 - share);
}

async function medianThroughput(lab: Lab): Promise<number> {
  const runs: number[] = [];
  while (runs.length < LOAD_RUNS) runs.push(await throughput(lab));
  return summarize("", "tps", runs).median;
}

/** @returns how long neither site has served, and how long the command has taken */
async function switchOver(lab: Lab, to: Site, [from, at]: readonly [number, number]) {
  const beganAtMs = nowMs();
  const command = to.muster("standby switchover").then(() => nowMs() - beganAtMs);
  await Promise.race([sh(lab.client, `while ${probeOf(from)}; do sleep 0.2; done`), command]);
  return { outageMs: await untilServed(lab, command, at), totalMs: await command };
}

async function buildSites(lab: Lab, shared: string, disks: SharedDisk[]) {
  const target = await startTarget("directory", lab, shared);
  const sites: Site[] = [];
  for (const [name, nodes] of Object.entries({ first: FIRST_NODES, second: ["far"], third: ["new"] })) {
    const disk = new SharedDisk(join(shared, `${name}.disk`), 3 * 1024 ** 3);
    disks.push(disk);
    for (const host of nodes.map((node) => lab.host(node))) {
      installUnit(host);
      await disk.attach(host);
    }
    sites.push(await Site.create(lab, target, name, nodes));
    await sites.at(-1)!.muster(`disk add data ${disk.id}`);
  }
  const [first, second, third] = sites as [Site, Site, Site];
  const rules = "'AccessRules=local all all peer,host all all samenet trust'";
  await first.muster(`role create orders --template postgresql --replicas 1 --address 10.77.0.${FIRST + 2} ${rules}`);
  await first.muster(
    `role create web --address 10.77.0.${FIRST + 1} --disk data:/srv/web -- busybox httpd -f -p 80 -h /srv/web`,
  );
  const { ownerNode } = await first.cluster.group("n1", "web");
  await sh(lab.host(ownerNode!), `for n in $(seq ${SIZE.files}); do head -c 1M /dev/urandom > /srv/web/$n; done; sync`);
  await fill(lab, databaseAt(FIRST), SIZE.scale);
  await first.addTarget("--verify-days 0");
  return { first, second, third };
}

async function ofMuster() {
  const shared = mkdtempSync(join(tmpdir(), "muster-standby-"));
  const disks: SharedDisk[] = [];
  const hosts = ["n1", "n2", "far", "new"];
  return withLab({ hosts, networks: standardNetworks(1), hasSystemd: true, visible: [shared] }, async (lab) => {
    // Other sites have disks of their own. Here their flushes would delay the commits of the first site.
    for (const name of ["far", "new"])
      await sh(lab.host(name), `mount --mkdir -t tmpfs -o mode=755 memory ${REPLICAS_ROOT}`);
    const { first, second, third } = await buildSites(lab, shared, disks);
    const far = lab.host("far");
    await throughput(lab);
    const alone = await medianThroughput(lab);
    await second.muster(`standby pair ${await first.token()} ${MAP}`);
    // The figures of the backups are those of `bench -- backup`.
    for (const site of [first, second]) await site.muster("backup job set standby --at none");
    await second.untilReady(["orders", "web"], 0, LIMIT_MS);
    const since = Date.now();
    await first.muster("backup run standby");
    await second.untilReady(["orders", "web"], since, LIMIT_MS);
    await first.untilCleanedUp();
    await setDistance(lab.hosts.slice(0, 2), [far], DISTANCE);
    await second.untilReady(["orders", "web"], 0, LIMIT_MS);
    const paired = await medianThroughput(lab);
    await sleepMs(6_000);
    await second.untilReady(["orders", "web"], 0, LIMIT_MS);
    const switchover = await switchOver(lab, second, [FIRST, SECOND]);
    await first.untilReady(["orders", "web"], 0, LIMIT_MS);
    await first.muster("standby switchover");
    await second.untilReady(["orders", "web"], 0, LIMIT_MS);
    const acknowledged = await writeUntilLoss(lab, databaseAt(FIRST), FIRST_NODES);
    const promoteMs = await untilServed(lab, second.muster("standby promote --force"));
    const lost = Math.max(0, acknowledged - (await rowsAt(lab, databaseAt(SECOND))));
    await lab.powerOff("far");
    await third.addTarget("--verify-days 0");
    const restoreMs = await untilServed(lab, third.muster(`backup restore --all --from-cluster first ${MAP}`));
    return { promoteMs, restoreMs, acknowledged, lost, alone, paired, switchover };
  }).finally(() => (disks.forEach((disk) => disk.close()), rmSync(shared, { recursive: true, force: true })));
}

/** The rows that are lost do not depend on the size of the database. */
function ofPatroni() {
  return withLab({ hosts: ["n1", "n2", "far"], networks: standardNetworks(1) }, async (lab) => {
    const patroni = new Patroni(lab, lab.hosts.slice(0, 2));
    await Promise.all(patroni.hosts.map((host) => patroni.boot(host)));
    const { address } = await patroni.untilPrimary();
    await fill(lab, urlOf(address), 1);
    const far = lab.host("far");
    await new Patroni(lab, [far], address).boot(far);
    const copy = urlOf(far.addresses[0]!.ipv4);
    await until("the standby cluster has its copy", async () => (await rowsAt(lab, copy)) === 0, {
      everyMs: 500,
      ignoresErrors: true,
    });
    await setDistance(patroni.hosts, [far], DISTANCE);
    await sleepMs(6_000);
    const acknowledged = await writeUntilLoss(lab, urlOf(address), FIRST_NODES);
    return { acknowledged, lost: Math.max(0, acknowledged - (await rowsAt(lab, copy))) };
  });
}

async function repeat<Value>(trial: () => Promise<Value>): Promise<Value[]> {
  const values: Value[] = [];
  while (values.length < (options.trials ?? 3)) {
    values.push(await trial());
    printNote(`${trial.name}: ${JSON.stringify(values.at(-1))}`);
  }
  return values;
}

const results: CaseResult[] = [];
const goals: Goal[] = [];
const medianOf = <Trial>(name: string, unit: string, trials: readonly Trial[], read: (one: Trial) => number): number =>
  results[results.push(summarize(name, unit, trials.map(read))) - 1]!.median;
const own = parts.includes("muster") ? await repeat(ofMuster) : [];
const peer = parts.includes("patroni") ? await repeat(ofPatroni) : [];
const lostByPeer = peer.length > 0 ? medianOf("lost with Patroni", "rows", peer, ({ lost }) => lost) : null;
if (own.length > 0) {
  const promoteMs = medianOf("promote", "ms", own, (one) => one.promoteMs);
  const restoreMs = medianOf("restore --all", "ms", own, (one) => one.restoreMs);
  const lost = medianOf("lost", "rows", own, (one) => one.lost);
  const alone = medianOf("without a standby", "tps", own, (one) => one.alone);
  const paired = medianOf("with a standby", "tps", own, (one) => one.paired);
  medianOf("outage of a switchover", "ms", own, (one) => one.switchover.outageMs);
  medianOf("whole switchover", "ms", own, (one) => one.switchover.totalMs);
  goals.push(goal("promote / restore --all", promoteMs / restoreMs, "<= 0.1"), goal("rows lost", lost, `<= ${RATE}`));
  if (lostByPeer !== null) goals.push(goal("rows lost, beside Patroni", lost, `<= ${lostByPeer}`));
  goals.push(goal("throughput with / without a standby", paired / alone, ">= 0.95"));
}
print("standby", results, goals, options.json);
