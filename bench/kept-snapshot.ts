import { install } from "../scripts/testing/packages.ts";
import type { LabHost } from "../src/lab/lab.ts";
import { volumePath } from "../src/model/storage/volumes.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { createPool, GIB, withPoolSite } from "../test/matrix/stories/pool-site.ts";
import { shWith } from "../test/support/sh.ts";
import { print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, readOptions } from "./support/options.ts";

/**
 * What the snapshot of an incremental backup costs a guest's writes: `sudo npm run bench -- kept-snapshot`
 * [--only local|pool] [--trials 3] [--json]. See docs/benchmarks.md.
 */

/** Each goes to another cluster of 64 KiB, which is the worst case. */
const WRITES = 500;
const CASES = [
  "flushed write of 4 KiB without a snapshot",
  "the first one to a cluster after a snapshot",
  "a further one to that cluster",
];

needRoot();
cleanUpAfterExit();
install(["qemu-img"]);
const { trials, json, only } = readOptions();
const sh = shWith({ limitMs: 900_000, stopsAtError: true });

/** `qemu-img bench` uses the same block layer as a guest's QEMU, and bypasses the cache as that does. */
async function measure(storage: string, host: LabHost, directory: string) {
  const bench = `qemu-img bench -w -t none -d 1 -c ${WRITES} -s 4k -S 64k --flush-interval 1 $f | tail -n 1`;
  const times: number[][] = [];
  for (let trial = 0; trial < (trials ?? 3); trial++) {
    const output = await sh(
      host,
      `f=$(mktemp -p ${directory}); trap 'rm $f' EXIT; qemu-img create -q -f qcow2 $f 1G
      qemu-io -t none -c 'write -q -P 1 0 ${64 * WRITES}k' $f
      ${bench}; qemu-img snapshot -c kept $f; ${bench}; ${bench}`,
    );
    times.push([...output.matchAll(/([\d.]+) seconds/g)].map(([, seconds]) => (1_000 * Number(seconds)) / WRITES));
  }
  const of = (figure: (one: number[]) => number): number[] => times.map(figure);
  return [
    ...CASES.map((name, at) =>
      summarize(
        `${storage}: ${name}`,
        "ms",
        of((one) => one[at]!),
      ),
    ),
    summarize(
      `${storage}: the first one / without a snapshot`,
      "ratio",
      of((one) => one[1]! / one[0]!),
    ),
    summarize(
      `${storage}: a further one / without a snapshot`,
      "ratio",
      of((one) => one[2]! / one[0]!),
    ),
  ];
}

const storages = chosen(["local", "pool"], only);
const rows = storages.includes("local")
  ? await withLab({ hosts: ["n1"] }, (lab) => measure("local disk", lab.host("n1"), "/var/tmp"))
  : [];
if (storages.includes("pool"))
  await withPoolSite(["n1", "n2"], { disks: [2 * GIB] }, async (site) => {
    await createPool(site);
    await site.muster("volume add data --size 512M");
    rows.push(...(await measure("pool", site.lab.host("n2"), volumePath("data"))));
  });
print("kept-snapshot", rows, [], json);
