import { install } from "../scripts/testing/packages.ts";
import { sleepMs } from "../src/platform/clock.ts";
import { Backups } from "../test/backups/support/backups.ts";
import { startTarget } from "../test/backups/support/targets.ts";
import { sh } from "../test/storage/rounds/commands.ts";
import { LineWriter } from "../test/vms/support/guest-client.ts";
import { VmSite } from "../test/vms/support/site.ts";
import { print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, readOptions } from "./support/options.ts";

/**
 * The backup of a running guest beside restic alone: `sudo npm run bench -- backup` [--trials 3] [--json]. See
 * docs/benchmarks.md.
 */

const MIB = 1024 ** 2;
const [DISK_MIB, DATA_MIB, CHANGES] = [4_096, 2_048, 50];
const QUIET_MS = 15_000;

needRoot();
cleanUpAfterExit();
install(["restic", "nbdcopy"]);
const { trials, json } = readOptions();

async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

await VmSite.with({ hasCeph: false }, async (site) => {
  const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
  const { repository } = backups.target;
  const vm = await site.createVm("web", { disk: "directory" });
  const [raw, other] = [`${site.shared}/disk.raw`, `${site.shared}/other`];
  const alone = (args: string): Promise<string> =>
    sh(site.lab.host("n1"), `restic -q --no-cache -r ${other} -p ${site.shared}/password ${args}`);
  await sh(
    site.lab.host("n1"),
    `mkdir ${site.shared}/files; head -c ${DATA_MIB}M /dev/urandom > ${site.shared}/files/large
    mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 -d ${site.shared}/files ${raw} ${DISK_MIB}M
    rm -r ${site.shared}/files; qemu-img convert -O qcow2 ${raw} ${vm.source}; sync`,
  );
  await site.start(vm);
  const lines = new LineWriter(vm.guest);
  await lines.start();
  const sizeMib = async (): Promise<number> => Number.parseInt(await sh(site.lab.client, `du -sb ${repository}`)) / MIB;
  const longestWrite = async (work: () => Promise<unknown>): Promise<number> => {
    lines.longestGapMs = 0;
    await work();
    await lines.untilMore();
    return lines.longestGapMs;
  };
  const figures = { first: [], alone: [], second: [], growth: [], write: [], quiet: [], beside: [] } as Record<
    string,
    number[]
  >;
  for (let trial = 0; trial < (trials ?? 3); trial++) {
    await backups.setUp("--roles web");
    const backUp = (name: string) =>
      longestWrite(async () => figures[name]!.push(await timed(() => backups.muster("backup run"))));
    figures["quiet"]!.push(await longestWrite(() => sleepMs(QUIET_MS)));
    figures["write"]!.push(await backUp("first"));
    await backups.untilCleanedUp();
    const beforeMib = await sizeMib();
    const block = `$((n * ${Math.floor((DATA_MIB * 256) / CHANGES)}))`;
    await vm.guest.run(
      `for n in $(seq 0 ${CHANGES - 1}); do
        dd if=/dev/urandom of=/data/large bs=4096 count=1 seek=${block} conv=notrunc; done`,
    );
    figures["write"]!.push(await backUp("second"));
    figures["growth"]!.push((await sizeMib()) - beforeMib);
    await backups.untilCleanedUp();
    await alone("init");
    figures["beside"]!.push(
      await longestWrite(async () => figures["alone"]!.push(await timed(() => alone(`backup ${raw}`)))),
    );
    await backups.muster("backup job remove nightly");
    await backups.muster("backup target remove nas");
    await sh(site.lab.client, `rm -r ${repository} ${other}; sync`);
  }
  lines.stop();
  const rows = [
    summarize("first backup of the running guest", "ms", figures["first"]!),
    summarize("restic alone, on the same disk as a raw file", "ms", figures["alone"]!),
    summarize(`second backup, after ${CHANGES} scattered writes of 4 KiB`, "ms", figures["second"]!),
    summarize("growth of the repository by the second backup", "MiB", figures["growth"]!),
    summarize("the guest's longest write during a backup", "ms", figures["write"]!),
    summarize("the guest's longest write beside restic alone", "ms", figures["beside"]!),
    summarize("the guest's longest write without either", "ms", figures["quiet"]!),
    summarize(
      "first backup / restic alone",
      "ratio",
      figures["first"]!.map((ms, at) => ms / figures["alone"]![at]!),
    ),
  ];
  print("backup", rows, [], json);
});
