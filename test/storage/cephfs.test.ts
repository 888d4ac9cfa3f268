import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { SNAPSHOT_PREFIX } from "../../src/model/backups/records.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import * as faults from "../volumes/cephfs-faults.ts";
import { testSemantics } from "../volumes/cephfs-semantics.ts";
import { cephfsRig } from "../volumes/cephfs.ts";
import { HOSTS, PATH } from "../volumes/rig.ts";
import { sh } from "./rounds/commands.ts";

/** CI runs the first. */
const FAULTS = {
  "a frozen coordinator is fenced, its late write fails, and no other client is touched": faults.frozenCoordinator,
  "a move of the coordinator pauses nothing, and fences no client": faults.movedCoordinator,
  "an evicted mount fails its role, is fenced for years, and is replaced": faults.evictedMount,
  "an MDS on a lost node is failed after the fence": faults.lostMds,
  "a coordinator that does not reach Ceph gives way to one that can fence": faults.coordinatorWithoutCeph,
  "mistakes are explained, and a removal leaves nothing on the nodes": faults.mistakesAndRemoval,
};

async function backUpInTurn(first: LabHost, second: LabHost): Promise<void> {
  const snapshot = `${PATH}/.snap/${SNAPSHOT_PREFIX}`;
  await sh(first, `mkdir ${snapshot}`);
  // The probe of the mount does this too.
  await sh(second, `ls ${PATH}/.snap`);
  await sh(first, `rmdir ${snapshot}`);
  const module = import.meta.resolve("../../src/drivers/backups/disk-snapshots.ts");
  const input = `import { removeSnapshotsOfFiles } from "${module}";
    await removeSnapshotsOfFiles({ snapshot: { kind: "cephfs" }, directory: "${PATH}" });`;
  await sh(second, `${process.execPath} --input-type=module; mkdir ${snapshot}; rmdir ${snapshot}`, { input });
}

test("a volume on CephFS", (t) =>
  withLab({ hosts: HOSTS, logs: ["/var/lib/muster/nodes/*/*.log", "/var/log/ceph/*mds*.log"] }, async (lab) => {
    const cluster = new LabCluster(lab);
    await cephfsRig().setUp(cluster);
    await testSemantics(t, lab.host("n1"), lab.host("n2"));
    await t.test("a backup can take its snapshot after one on another node", () =>
      backUpInTurn(lab.host("n1"), lab.host("n2")),
    );
    for (const [name, fault] of Object.entries(FAULTS).slice(0, IS_SAMPLE ? 1 : undefined)) {
      let failure: unknown;
      await t.test(name, () => fault(cluster).catch((error: unknown) => Promise.reject((failure = error))));
      // The next one would begin with a damaged cluster.
      if (failure !== undefined) throw failure;
    }
  }));
