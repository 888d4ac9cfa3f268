import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { PoolView } from "../../../src/model/pools/records.ts";
import { sh, until } from "../../storage/rounds/commands.ts";
import { WITHOUT_UDEV } from "../../support/lvm.ts";
import { checkSafety } from "../../support/safety.ts";
import type { Site } from "../site.ts";
import { createPool, diskNamed, GIB, isRedundant, POOL, report, untilPool, withPoolSite } from "./pool-site.ts";

/**
 * A node loses power after each program that changes something while a disk is created, grown, rebuilt and erased. The
 * work must finish by itself when the node is back, and LVM must have no volume that Muster does not list.
 */

/** Stands in for a program. Once it has done what the pattern names, it reports that and waits for the power-off. */
const wrapper = (shared: string): string => `#!/bin/sh
name=$(basename $0)
/usr/sbin/$name "$@"; code=$?
pattern=$(cat ${shared}/$(hostname) 2> /dev/null)
if [ -n "$pattern" ] && echo "$name $*" | grep -Eq -- "$pattern"; then echo $code > ${shared}/reached; sleep 600; fi
exit $code`;

/** Each round is one command, and a power-off after each of its steps in turn. */
class Round {
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  async run(victim: string, line: string, steps: readonly string[]): Promise<void> {
    const site = this.#site;
    const [armed, reached] = [join(site.shared, victim), join(site.shared, "reached")];
    writeFileSync(armed, steps[0]!);
    // The node that runs the procedure dies too.
    const command = site.cluster.try(victim, ...line.split(" ")).catch(() => null);
    for (const [at, step] of steps.entries()) {
      await until(`${victim} has run ${step}`, () => existsSync(reached) && readFileSync(reached, "utf8") !== "");
      await site.powerOff(victim);
      rmSync(reached);
      writeFileSync(armed, steps[at + 1] ?? "");
      await site.boot(victim);
      report(`${line}: ${victim} lost power after ${step}`);
    }
    await command;
  }

  /** Waits until the pool has settled, and compares its volumes with those of LVM. */
  async check(isDone: (pool: PoolView) => boolean): Promise<void> {
    const site = this.#site;
    const isSettled = (one: PoolView): boolean => one.state === "Healthy" && one.unusedVolumes.length === 0;
    const pool = await untilPool(
      site,
      "the work is finished",
      (one) => isSettled(one) && isRedundant(one) && isDone(one),
    );
    for (const node of site.nodes) {
      const listed = pool.disks.flatMap(({ copies }) => copies.filter((copy) => copy.node === node));
      const expected = listed.flatMap(({ device }) =>
        ["", "_md"].map((end) => device.replace("pool:", "muster_") + end),
      );
      const found = await sh(
        site.lab.host(node),
        "/usr/sbin/lvs --devices /dev/ubdb --noheadings -o lv_name -S segtype!=thin-pool",
      );
      assert.deepEqual(found.split(/\s+/).filter(Boolean).sort(), expected.sort());
    }
  }
}

async function checkData(site: Site): Promise<void> {
  await until("the role is online", async () => (await diskNamed(site, "data").catch(() => null))?.state === "Online", {
    everyMs: 1_000,
  });
  const owner = site.lab.host((await diskNamed(site, "data")).ownerNode!);
  const { code } = await owner.run(["sh", "-c", "cd /srv/data && md5sum --check sums"]);
  checkSafety("lost write", () => assert.equal(code, 0));
}

await withPoolSite(["n1", "n2"], { disks: [2 * GIB] }, async (site) => {
  for (const node of site.nodes)
    await sh(
      site.lab.host(node),
      `cd /usr/local/sbin; cat > lvm; chmod +x lvm
    for name in drbdmeta drbdsetup resize2fs; do cp lvm $name; done; sync`,
      { input: wrapper(site.shared) },
    );
  const round = new Round(site);
  const creation = ["lvextend", "lvcreate .*_[0-9a-f]{4} ", "lvcreate .*_md "];
  await createPool(site);

  await round.run("n2", "disk create data --size 200M", [...creation, "restore-md", "write-dev-uuid"]);
  await round.check(({ disks }) => disks.length === 1);
  await site.muster("role create app --disk data --preferred-owners n1 -- sleep infinity");
  await site.muster("role set app FailoverThreshold=100");
  await sh(site.lab.host("n1"), "cd /srv/data; head -c 40M /dev/urandom > file; md5sum file > sums; sync -f .");

  // The node that has the disk grows DRBD and the file system. After its loss the other one does.
  await round.run("n1", "disk grow data --size 300M", ["lvextend .*/muster_[0-9a-f]{8} ", "lvextend .*_[0-9a-f]{4}$"]);
  for (const [size, step] of [
    [400, "drbdsetup resize"],
    [500, "^resize2fs"],
  ] as const) {
    await round.check(() => true);
    await until("it has grown", async () => (await diskNamed(site, "data")).sizeBytes! > (size - 150) * 1024 ** 2, {
      everyMs: 1_000,
    });
    await round.run((await diskNamed(site, "data")).ownerNode!, `disk grow data --size ${size}M`, [step]);
  }
  await round.check(() => true);
  await until("it has grown", async () => (await diskNamed(site, "data")).sizeBytes! > 450 * 1024 ** 2, {
    everyMs: 1_000,
  });
  await checkData(site);

  // The standby loses its volume, so the pool builds a new one.
  const { ownerNode, copies } = await diskNamed(site, "data");
  const { node, device } = copies.find((copy) => copy.node !== ownerNode)!;
  await site.powerOff(node);
  await site.lab.powerOn(node);
  await sh(site.lab.host(node), `${WITHOUT_UDEV}; lvm lvremove --yes -S lv_name=${device.replace("pool:", "muster_")}`);
  await site.cluster.try(node, "node", "start");
  await round.run(node, `pool set ${POOL} --rebuild-after 1s`, [...creation.slice(1), "create-md", "drbdsetup attach"]);
  await site.muster(`pool set ${POOL} --rebuild-after 30m`);
  await round.check(({ disks }) => disks[0]!.copies.every((copy) => copy.device !== device));
  await site.muster(`role move app --to ${node}`);
  await checkData(site);

  await site.muster("role delete app --force");
  await round.run("n2", "disk remove data --erase", ["lvremove", "lvremove"]);
  await round.check(({ disks }) => disks.length === 0);
  await site.muster("disk create next --size 500M");
  const found = await sh(site.lab.host("n1"), "cat /dev/muster_*/muster_*_*_???? | grep -c sums || :");
  assert.equal(found, "0\n", "a new disk shows the data of an erased one");
  await site.muster("disk remove next --erase");
  await site.muster(`pool delete ${POOL}`);
  for (const one of site.nodes) assert.equal(await sh(site.lab.host(one), "blkid -p /dev/ubdb || :"), "");
  report("no volume is left");
});
