import assert from "node:assert/strict";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import type { ClusterView, GroupView } from "../../../src/model/views.ts";
import type { LabCluster } from "../../lab/support/cluster.ts";
import { checkSafety } from "../../support/safety.ts";
import { ASK_MS, ask, sh, until } from "./commands.ts";
import { DISK, HOSTS } from "./rig.ts";
import type { Rig, RigDisk } from "./rig.ts";
import type { Committer } from "./watchers.ts";

/** PostgreSQL on a cluster disk, as the role `db`. */

export const ADDRESS = "10.77.0.70";
export const DATA = `/srv/${DISK}/postgresql`;
export const PROFILE = "slow";

/** Waits until all nodes are up and the role is online. @returns its owner */
export async function settledOwner(through: LabHost): Promise<string> {
  const areUp = async (): Promise<boolean> =>
    (await ask<ClusterView>(through, "/v1/cluster"))?.nodesUp === HOSTS.length;
  await until("all nodes are up", areUp, { everyMs: ASK_MS });
  let role: GroupView | null = null;
  const isOnline = async (): Promise<boolean> =>
    (role = await ask<GroupView>(through, "/v1/groups/db"))?.state === "Online";
  await until("the role is online", isOnline, { everyMs: ASK_MS });
  return role!.ownerNode!;
}

/** Forms the cluster, and creates the disk, the role and the table of the {@link Committer}. */
export async function setUp(
  cluster: LabCluster,
  driver: string,
  rig: Rig,
): Promise<{ readonly owner: string; readonly disk: RigDisk }> {
  const { lab } = cluster;
  await formCluster(lab, PROFILE);
  // The same node is lost again and again on purpose.
  await cluster.muster("n1", "cluster", "set", "QuarantineThreshold=0");
  const disk = await rig.addDisk(cluster);
  assert.equal((await cluster.json<DiskView[]>("n1", "disk", "list"))[0]!.driver, driver);
  const args = ["db", "--template", "postgresql", "--disk", DISK, "--address", ADDRESS, "--no-wait"];
  await cluster.muster("n1", "role", "create", ...args);
  const owner = await settledOwner(lab.host("n1"));
  await createTable(lab, owner);
  return { owner, disk };
}

/** Creates the table `ledger`, and lets the lab's client log in. */
export async function createTable(lab: Lab, owner: string, data = DATA): Promise<void> {
  await sh(
    lab.host(owner),
    `sed -i '1i host all all ${lab.client.addresses[0]!.ipv4}/32 trust' ${data}/pg_hba.conf; sync -f ${data}
     runuser -u postgres -- psql -h ${data} -c 'create table ledger (id int primary key)' -c 'select pg_reload_conf()'`,
  );
}

export async function checkCommits(lab: Lab, { commits }: Committer): Promise<void> {
  const acknowledged = commits.map(({ id }) => id);
  const rows = await sh(lab.client, `psql -XAt -h ${ADDRESS} -U postgres -c 'select id from ledger'`);
  const stored = new Set(rows.trim().split("\n").map(Number));
  const lost = acknowledged.filter((id) => !stored.has(id));
  checkSafety("lost write", () => assert.deepEqual(lost, [], `acknowledged rows are missing: ${lost.join(" ")}`));
}
