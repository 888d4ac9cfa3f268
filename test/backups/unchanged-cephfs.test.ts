import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { cephfsRig } from "../volumes/cephfs.ts";
import { HOSTS, PATH, untilActive, VOLUME } from "../volumes/rig.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";

const ROLE = `${VOLUME} volume`;

test("unchanged files on CephFS are not read through ceph-fuse, also on another node", { skip: IS_SAMPLE }, (t) => {
  const shared = mkdtempSync(`${tmpdir()}/muster-unchanged-`);
  t.after(() => rmSync(shared, { recursive: true, force: true }));
  return withLab({ hosts: HOSTS, visible: [shared] }, async (lab) => {
    const cluster = new LabCluster(lab);
    await cephfsRig().setUp(cluster);
    const first = await untilActive(lab.host("n1"));
    const other = HOSTS.find((name) => name !== first)!;
    const backups = new Backups(cluster, await startTarget("directory", lab, shared), other);
    await backups.setUp(`--roles '${ROLE}'`);
    await sh(lab.host(other), `cd ${PATH}; for name in a b c d e; do echo $name > $name; done; sync .`);
    const lastFullRead = async (): Promise<number> =>
      JSON.parse(await backups.restic("dump --no-lock --tag complete latest /manifest.json")).parts[0].readAllAtWallMs;

    assert.match(await backups.muster("backup run"), / 5 of 5 files read/);
    const readAllAtWallMs = await lastFullRead();
    assert.ok(readAllAtWallMs > 0);
    assert.match(await backups.muster("backup run"), / 0 of 5 files read/);

    await backups.untilCleanedUp();
    await lab.powerOff(first);
    await sh(lab.host(other), `echo changed > ${PATH}/a; sync ${PATH}/a`, { limitMs: 180_000 });
    assert.match(await backups.muster("backup run"), / 1 of 5 files read/);
    assert.equal(await lastFullRead(), readAllAtWallMs);
    assert.equal((await backups.restic("dump --no-lock --tag part=0 latest /muster-backup/a")).trim(), "changed");
  });
});
