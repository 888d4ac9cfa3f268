import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Lab } from "../../src/lab/lab.ts";
import type { BackupList } from "../../src/model/backups/views.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { buildReleases, releaseBelow } from "../lab/support/releases.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { sh } from "../support/sh.ts";
import { startTarget } from "./support/targets.ts";

/** The release of the level below makes backups. This one restores them around the raise, and in a new cluster. */

const shared = mkdtempSync(join(tmpdir(), "muster-releases-"));
after(() => rmSync(shared, { recursive: true, force: true }));

async function openCluster(lab: Lab, releaseOf: () => string) {
  const cluster = await LabCluster.create(lab, { releaseOf });
  const muster = (line: string): Promise<string> => cluster.muster("n1", ...line.split(" "));
  const { repository, options } = await startTarget("directory", lab, shared);
  await muster(`backup target add nas ${repository} ${options.join(" ")} --verify-days 0`);
  return {
    cluster,
    muster,
    listed: async () => (await cluster.api("n1").get<BackupList>("/v1/backups")).backups,
    /** A read fails unless the disk has the value. */
    disk: (action: "read" | "write", value: number, directory = "guests") =>
      sh(lab.host("n1"), `qemu-io -f qcow2 -c '${action} -q -P ${value} 0 1M' ${shared}/${directory}/web/disk0.qcow2`),
  };
}

test("backups of the previous release stay usable", { timeout: 900_000 }, async () => {
  const { old, next } = await buildReleases(shared, releaseBelow());
  for (const name of ["guests", "new"]) mkdirSync(join(shared, name));
  let [installed, firstRun] = [old, ""];
  await withLab({ hosts: 1, visible: [shared] }, async (lab) => {
    const { cluster, muster, listed, disk } = await openCluster(lab, () => installed);
    await muster(`vm create web --path ${shared}/guests --size 1M --memory 32M --no-start`);
    await muster("backup job add nightly --all --at none");
    for (const value of [1, 2]) await disk("write", value).then(() => muster("backup run"));
    await muster("role rename web shop");
    await muster("node stop");
    installed = next;
    await muster("node start");
    await cluster.untilUp("n1", 1);

    await disk("write", 3);
    await muster("backup restore shop --in-place");
    await disk("read", 2);
    await muster("backup undo shop");
    await disk("read", 3);
    await muster("backup run");
    const second = (await listed()).filter(({ role }) => role === "web")[1]!;

    await muster("cluster upgrade");
    assert.ok((await listed()).every(({ ownership }) => ownership === "own"));
    await muster(`backup restore shop --in-place --before ${new Date(second.atWallMs).toISOString()}`);
    await disk("read", 1);
    await muster("backup undo shop");
    await disk("read", 3);
    firstRun = (await listed()).find(({ role }) => role === null)!.id;
  });
  await withLab({ hosts: 1, visible: [shared] }, async (lab) => {
    const { muster, disk } = await openCluster(lab, () => next);
    await muster(`backup restore --all --backup ${firstRun} --to ${shared}/new`);
    await disk("read", 1, "new");
  });
});
