import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import type { ClusterView, QuorumView } from "../../src/model/views.ts";
import { Backups } from "../backups/support/backups.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { mount, PATH, SERVERS, startServer } from "../matrix/stories/file-servers.ts";
import { ask } from "../storage/rounds/commands.ts";
import { checkSafety } from "../support/safety.ts";
import { shWith } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";

/** The kernel's NFS server is the witness and the backup target. The nodes cache names for ten minutes. */

const sh = shWith({ stopsAtError: true });
const until = untilWith({ everyMs: 1_000, limitMs: 180_000 });

const KERNEL = { needsGate: true, disks: [256 * 1024 ** 2, 128 * 1024 ** 2] };
const LOGS = ["/var/lib/muster/nodes/*/service.log"];
const WITNESS = `witness set fileShare SharePath=${PATH}/witness`;
/** More than Node has threads for files. */
const ATTEMPTS = 5;

async function useShare(t: TestContext, lab: Lab): Promise<void> {
  const nodes = [lab.host("n1"), lab.host("n2")];
  const [n1, n2] = nodes as [LabHost, LabHost];
  const target = { repository: `${PATH}/backups`, options: [], close: async () => undefined };
  const backups = new Backups(new LabCluster(lab), target, "n1");
  const view = (host: LabHost) => ask<ClusterView>(host, "/v1/cluster");
  const witness = async () => (await ask<QuorumView>(n1, "/v1/quorum"))?.witness?.state;
  const untilWhole = () =>
    until("both nodes and the witness vote", async () => {
      const views = await Promise.all(nodes.map(view));
      return views.every((one) => one?.state === "Active" && one.nodesUp === 2) && (await witness()) === "Online";
    });
  await sh(n1, `mkdir ${PATH}/witness`);
  await formCluster(lab, "slow", nodes);
  await backups.muster("cluster set QuarantineThreshold=0");
  await backups.muster(WITNESS);
  await untilWhole();
  await backups.muster("disk add data /dev/ubdc");
  await backups.muster("role create files --disk data:/srv/data --preferred-owners n1 -- sleep 100000");
  await sh(n1, "echo first > /srv/data/file");

  await t.test("a node finds the repository that it has just missed, and the backup of the other", async () => {
    await backups.setUp("--roles files");
    await backups.muster("backup run --timeout 5m");
    assert.equal((await new Backups(backups.cluster, target, "n2").idsOf("files")).length, 1);
  });

  await t.test("while the server hangs, the nodes report it and keep working", async () => {
    const state = async () => [(await view(n1))?.epoch, await sh(n1, "pgrep -fx 'sleep 100000'")];
    const before = await state();
    await lab.cut("nas");
    try {
      await backups.muster("backup run --no-wait");
      await until("the witness has failed", async () => !["Online", undefined].includes(await witness()));
      for (let attempt = 0; attempt < ATTEMPTS; attempt++) await backups.refused(`${WITNESS}/`, /does not answer/);
      await backups.muster("database set key value");
      await backups.muster("role create second --preferred-owners n1 -- sleep 200000");
      assert.match((await backups.try("status")).text, /witness/i);
      assert.deepEqual(await state(), before);
    } finally {
      await lab.heal();
    }
  });

  await t.test("when it answers again, the witness votes and backups succeed", async () => {
    await untilWhole();
    await until("the second backup is stored", async () => (await backups.idsOf("files")).length === 2, {
      ignoresErrors: true,
    });
  });

  await t.test("each node wins the witness in turn, and never both", async () => {
    for (const cutOff of [n1, n2, null]) {
      await (cutOff === null ? lab.cut("n1", { from: "n2" }) : lab.cut(cutOff.name));
      await until("one node continues", async () => {
        const views = await Promise.all(nodes.map(view));
        const alone = views.filter((one) => one?.state === "Active" && one.nodesUp === 1);
        checkSafety("two owners", () => assert.ok(alone.length < 2, "both halves are active"));
        return alone.length === 1 && views.some((one) => one?.state === "Waiting");
      });
      await lab.heal();
      await untilWhole();
    }
  });
}

test("a witness and backups on NFS", { skip: CANNOT }, (t) =>
  withLab({ hosts: ["n1", "n2", "nas"], kernel: KERNEL, logs: LOGS }, async (lab) => {
    await startServer(lab, SERVERS.nfs);
    for (const node of ["n1", "n2"]) await mount(lab, SERVERS.nfs, lab.host(node), "hard");
    await useShare(t, lab);
  }),
);
