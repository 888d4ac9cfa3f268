import { install } from "../scripts/testing/packages.ts";
import { QEMU_PROGRAMS } from "../scripts/testing/suites.ts";
import { INCREMENTS_MAX } from "../src/model/backups/chains.ts";
import { sleepMs } from "../src/platform/clock.ts";
import { Backups } from "../test/backups/support/backups.ts";
import { BareGuest } from "../test/backups/support/bare-guest.ts";
import { startTarget } from "../test/backups/support/targets.ts";
import { ceph } from "../test/matrix/deployments/ceph.ts";
import { shWith } from "../test/support/sh.ts";
import { LineWriter } from "../test/vms/support/guest-client.ts";
import { VmSite } from "../test/vms/support/site.ts";
import type { TestVm } from "../test/vms/support/site.ts";
import { VOLUME } from "../test/volumes/rig.ts";
import { goal, print, summarize } from "./report.ts";
import { earlierBuild, THIS_BUILD } from "./support/builds.ts";
import type { Build } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";

/**
 * Backups of a running guest: `sudo npm run bench -- backup` [--against COMMIT] [--only PART] [--trials 3] [--json].
 * Each of the `PARTS` adds to the first two backups. See docs/benchmarks.md.
 */

const PARTS = ["alone", "restore", "large", "moves"];
const MIB = 1024 ** 2;
const [DISK_MIB, DATA_MIB, CHANGES, LARGER] = [4_096, 2_048, 50, 4];
const QUIET_MS = 15_000;
const CASES = {
  first: ["first backup of the running guest", "ms"],
  alone: ["restic alone, on the same disk as a raw file", "ms"],
  second: [`second backup, after ${CHANGES} scattered writes of 4 KiB`, "ms"],
  growth: ["growth of the repository by the second backup", "MiB"],
  write: ["the guest's longest write during a backup", "ms"],
  beside: ["the guest's longest write beside restic alone", "ms"],
  quiet: ["the guest's longest write without either", "ms"],
  restoreFull: ["restore of the first backup", "ms"],
  restoreChain: [`restore with ${INCREMENTS_MAX} increments`, "ms"],
  moved: ["1 = incremental after a live migration", "yes"],
  failedOver: ["1 = incremental after a power-off of the host", "yes"],
} as const;

type Figures = Partial<Record<keyof typeof CASES, number[]>>;

needRoot();
cleanUpAfterExit();
const { trials, json, only, against } = readOptions();
const parts = chosen(PARTS, only);
install(["restic", "nbdcopy", ...QEMU_PROGRAMS, ...(parts.includes("moves") ? ceph.needs : [])]);
const sh = shWith({ limitMs: 900_000, stopsAtError: true });

async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

/** A guest that syncs a line ten times a second, with a target and a job. */
class Workload {
  readonly figures: Figures = {};
  readonly #site: VmSite;
  readonly #vm: TestVm;
  readonly #backups: Backups;
  readonly #lines: LineWriter;

  constructor(site: VmSite, vm: TestVm, backups: Backups) {
    [this.#site, this.#vm, this.#backups, this.#lines] = [site, vm, backups, new LineWriter(vm.guest)];
  }

  /** @param scale of the disk and its data. The change stays the same */
  static measure(build: Build, scale: number, more: readonly string[]): Promise<Figures> {
    return VmSite.with({ hasCeph: false, build }, async (site) => {
      printNote(`${build.name}, with ${scale * DATA_MIB} MiB of data`);
      const { shared } = site;
      const backups = new Backups(site.cluster, await startTarget("directory", site.lab, shared), "n3");
      const vm = await site.createVm("web", { disk: "directory" });
      await sh(
        site.lab.host("n1"),
        `cd ${shared}; mkdir files; head -c ${scale * DATA_MIB}M /dev/urandom > files/large
        mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 -d files disk.raw ${scale * DISK_MIB}M
        rm -r files; qemu-img convert -O qcow2 disk.raw ${vm.source}; sync`,
      );
      await site.start(vm);
      const workload = new Workload(site, vm, backups);
      await workload.#lines.start();
      for (let trial = 0; trial < (trials ?? 3); trial++) await workload.#runTrial(more);
      workload.#lines.stop();
      return workload.figures;
    });
  }

  #note(name: keyof Figures, value: number): void {
    (this.figures[name] ??= []).push(value);
  }

  async #withLongestWrite(name: keyof Figures, work: () => Promise<unknown>): Promise<void> {
    this.#lines.longestGapMs = 0;
    await work();
    await this.#lines.untilMore();
    this.#note(name, this.#lines.longestGapMs);
  }

  async #backUp(name: keyof Figures): Promise<void> {
    const backUp = () => this.#backups.muster("backup run");
    await this.#withLongestWrite("write", async () => this.#note(name, await timed(backUp)));
  }

  async #change(): Promise<void> {
    const block = `$((n * ${Math.floor((DATA_MIB * 256) / CHANGES)}))`;
    await this.#vm.guest.run(
      `for n in $(seq 0 ${CHANGES - 1}); do
        dd if=/dev/urandom of=/data/large bs=4096 count=1 seek=${block} conv=notrunc; done`,
    );
  }

  async #runTrial(more: readonly string[]): Promise<void> {
    const [backups, { client }] = [this.#backups, this.#site.lab];
    const { repository } = backups.target;
    const sizeMib = async (): Promise<number> => Number.parseInt(await sh(client, `du -sb ${repository}`)) / MIB;
    await backups.setUp("--roles web");
    await this.#withLongestWrite("quiet", () => sleepMs(QUIET_MS));
    await this.#backUp("first");
    await backups.untilCleanedUp();
    const beforeMib = await sizeMib();
    await this.#change();
    await this.#backUp("second");
    this.#note("growth", (await sizeMib()) - beforeMib);
    await backups.untilCleanedUp();
    if (more.includes("restore")) await this.#restore();
    if (more.includes("alone")) await this.#runResticAlone();
    await backups.muster("backup job remove nightly");
    await backups.muster("backup target remove nas");
    await sh(client, `rm -r ${repository}; sync`);
  }

  async #restore(): Promise<void> {
    const backups = this.#backups;
    for (let count = 1; count < INCREMENTS_MAX; count++) await this.#change().then(() => backups.muster("backup run"));
    await backups.untilCleanedUp();
    const { last } = await backups.until("web", "is done", () => true);
    if (last!.increments !== INCREMENTS_MAX) throw new Error(`the last backup is ${JSON.stringify(last)}`);
    const ids = await backups.idsOf("web");
    for (const [name, id] of [["restoreFull", ids[0]!] as const, ["restoreChain", last!.id] as const]) {
      this.#note(name, await timed(() => backups.muster(`backup restore web --backup ${id} --as copy --timeout 10m`)));
      await backups.muster("vm delete copy --delete-files");
    }
  }

  async #runResticAlone(): Promise<void> {
    const { shared, lab } = this.#site;
    const restic = (args: string): Promise<string> =>
      sh(lab.host("n1"), `restic -q --no-cache -r ${shared}/other -p ${shared}/password ${args}`);
    await restic("init");
    const backUp = () => restic(`backup ${shared}/disk.raw`);
    await this.#withLongestWrite("beside", async () => this.#note("alone", await timed(backUp)));
    await sh(lab.client, `rm -r ${shared}/other`);
  }
}

/** A live migration needs storage that can be fenced. This Ceph keeps its data in memory, so the guest is small. */
function measureMoves(): Promise<Figures> {
  return VmSite.with({}, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
    await backups.setUp();
    const guest = await BareGuest.create(backups, "web", `--volume ${VOLUME}`);
    const isIncrementalAfter = async (work: () => Promise<unknown>): Promise<number[]> => {
      await guest.io("write -q -P 2 1M 4k");
      await work();
      return [Number((await guest.backUp()).whyFull === undefined)];
    };
    await guest.backUp();
    const moved = await isIncrementalAfter(() => backups.muster("role move web --migration live"));
    const failedOver = await isIncrementalAfter(async () => {
      const owner = (await guest.view()).ownerNode!;
      await backups.untilCleanedUp();
      await site.lab.powerOff(owner);
      backups.node = site.witness;
      await guest.untilOnline(owner);
    });
    return { moved, failedOver };
  });
}

const earlier = against === null ? null : earlierBuild(against);
const own = {
  ...(await Workload.measure(THIS_BUILD, 1, parts)),
  ...(parts.includes("moves") && (await measureMoves())),
};
const before = earlier === null ? {} : await Workload.measure(earlier, 1, []);
const large = parts.includes("large") ? await Workload.measure(THIS_BUILD, LARGER, []) : {};

const rowsOf = (figures: Figures, prefix: string) =>
  Object.entries(CASES).flatMap(([key, [name, unit]]) => {
    const values = figures[key as keyof Figures];
    return values === undefined ? [] : summarize(prefix + name, unit, values);
  });
const median = (values?: number[]): number | null => (values === undefined ? null : summarize("", "", values).median);
const ratio = (one?: number[], other?: number[]): number | null =>
  one && other ? median(one)! / median(other)! : null;
print(
  "backup",
  [...rowsOf(own, ""), ...rowsOf(before, `${earlier?.name}: `), ...rowsOf(large, `${LARGER} times the data: `)],
  [
    goal("time of the second backup / the earlier build's", ratio(own.second, before.second), "<= 0.2"),
    goal("its growth of the repository / the earlier build's", ratio(own.growth, before.growth), "<= 0.1"),
    goal("incremental after a live migration", median(own.moved), ">= 1"),
    goal("incremental after a power-off of the host", median(own.failedOver), ">= 1"),
    goal(`second backup with ${LARGER} times the data / its own time`, ratio(large.second, own.second), "<= 1.5"),
    goal(`${CASES.restoreChain[0]} / that of a full backup`, ratio(own.restoreChain, own.restoreFull), "<= 1.5"),
  ],
  json,
);
