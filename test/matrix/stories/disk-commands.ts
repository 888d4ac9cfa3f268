import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { KernelOptions } from "../../../src/lab/kernel/options.ts";
import type { OperationView } from "../../../src/model/operations.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import type { ValidationReport } from "../../../src/model/validation.ts";
import type { GroupView, NetworkView } from "../../../src/model/views.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ASK_MS, ask, sh, until } from "../../storage/rounds/commands.ts";
import { PROFILE } from "../../storage/rounds/database.ts";
import { HOSTS } from "../../storage/rounds/rig.ts";
import { checkSafety } from "../../support/safety.ts";

/** The commands of docs/how-to/{drbd,disks}.md in a whole cluster. */

const MIB = 1024 ** 2;
type Muster = (line: string) => Promise<string>;

async function replicated(cluster: LabCluster, muster: Muster): Promise<void> {
  const { lab } = cluster;
  const untilWhole = (): Promise<unknown> =>
    until(
      "both copies are complete",
      async () =>
        (await ask<DiskView[]>(lab.host("n1"), "/v1/disks"))?.[0]?.copies.every((one) => one.isComplete) === true,
      { everyMs: ASK_MS },
    );
  const untilRole = (what: string, holds: (role: GroupView) => boolean): Promise<unknown> =>
    until(what, () => ask<GroupView>(lab.host("n1"), "/v1/groups/files").then((role) => role !== null && holds(role)), {
      everyMs: ASK_MS,
    });
  const checkFile = async (host: string): Promise<void> => {
    const text = await sh(lab.host(host), "cat /srv/data/file");
    checkSafety("lost write", () => assert.equal(text, "kept\n"));
  };
  const network = (await cluster.json<NetworkView[]>("n1", "network", "list")).at(-1)!;
  await cluster.muster(
    "n1",
    ..."disk create data --copy n1:/dev/ubdb --copy n2:/dev/ubdb --timeout 3m --network".split(" "),
    network.name,
  );
  await muster("role create files --disk data --preferred-owners n1 --timeout 2m -- sleep infinity");
  assert.match(await sh(lab.host("n1"), "drbdsetup show"), new RegExp(lab.host("n2").addresses.at(-1)!.ipv4));
  await sh(lab.host("n1"), "echo kept > /srv/data/file; sync -f /srv/data");
  for (const line of [
    "disk verify data",
    "disk replace data --copy n2:/dev/ubdb",
    "disk replace data --copy n3:/dev/ubdc --from n2",
    "disk replace data --copy n1:/dev/ubdc",
  ]) {
    await untilWhole();
    await muster(line);
    const { id } = (await ask<OperationView[]>(lab.host("n1"), "/v1/operations"))!.at(-1)!;
    await muster(`operation wait ${id}`);
  }
  await untilWhole();
  await muster("disk grow data");
  assert.ok(Number(await sh(lab.host("n1"), "df --output=size -m /srv/data | tail -n 1")) > 80);
  await untilWhole();
  assert.equal((await ask<GroupView>(lab.host("n1"), "/v1/groups/files"))!.ownerNode, "n1", "the role has moved");
  await muster("role move files --to n3");
  await checkFile("n3");

  await lab.powerOff("n1", "n3");
  await lab.powerOn("n1");
  await cluster.try("n1", "node", "start");
  await untilRole("the role waits for the other copy", (role) => role.ownerNode === "n1" && role.state !== "Online");
  await until("it says what helps", async () => (await cluster.try("n1", "why", "files")).stdout.includes("use-copy"), {
    everyMs: ASK_MS,
  });
  await muster("disk use-copy data --node n1");
  await untilRole("the role is online", (role) => role.state === "Online");
  await checkFile("n1");
  await lab.powerOn("n3");
  await cluster.try("n3", "node", "start");
  await untilWhole();

  await muster("role delete files --force");
  await muster("volume add data --timeout 2m");
  await muster("volume move data --timeout 2m");
  assert.equal(await sh(lab.host("n2"), "cat /ClusterStorage/data/file"), "kept\n");
}

async function reserved(cluster: LabCluster, muster: Muster): Promise<void> {
  const { lab } = cluster;
  const [data, witness] = lab.storage!.disks.map(({ device }) => device);
  await muster(`disk add data ${data} --timeout 3m`);
  await muster("disk fence-test data --timeout 3m");
  const validation = JSON.parse((await cluster.try("n1", "validate", "--json")).stdout) as ValidationReport;
  const reservations = validation.checks.find(({ id }) => id === "reservations")!;
  assert.equal(reservations.outcome, "passed", JSON.stringify(reservations.findings));
  await muster("resource set data DiskRunChkDsk=always");
  await muster("role create files --disk data --timeout 2m -- sleep infinity");
  await muster(`witness set disk Device=${witness} --timeout 2m`);
  const hasCopy = async (): Promise<boolean> =>
    (await cluster.try("n2", "cluster", "restore", "--from-witness", witness!, "--dry-run")).code === 0;
  await until("the witness has a copy of the database", hasCopy, { everyMs: ASK_MS });
  // With the vote of the witness, the last node keeps quorum.
  for (const [lost, left] of [
    ["n3", 2],
    ["n2", 1],
  ] as const) {
    await lab.powerOff(lost);
    const isActive = async (): Promise<boolean> => {
      const view = await ask<{ state: string; nodesUp: number }>(lab.host("n1"), "/v1/cluster");
      return view?.state === "Active" && view.nodesUp === left;
    };
    await until(`the cluster goes on without ${lost}`, isActive, { everyMs: ASK_MS });
    await muster("quorum show");
  }
  await muster("role start files --timeout 2m");
}

const STORIES: Readonly<Record<string, readonly [KernelOptions, typeof reserved]>> = {
  drbd: [{ storage: "drbd", disks: [64 * MIB, 128 * MIB] }, replicated],
  scsi: [{ storage: "iscsi", disks: [128 * MIB, 64 * MIB] }, reserved],
};

const [kernel, story] = STORIES[process.argv[2] ?? ""] ?? [];
if (story === undefined) {
  console.log(`Usage: disk-commands.ts ${Object.keys(STORIES).join("|")}`);
  process.exit(2);
}
const logs = { logs: ["/var/lib/muster/nodes/*/*.log"], logsTo: join(tmpdir(), `muster-rounds-${process.pid}`) };
await withLab({ hosts: HOSTS, kernel: { ...kernel, needsGate: true }, ...logs }, async (lab) => {
  const cluster = new LabCluster(lab);
  await formCluster(lab, PROFILE);
  await story(cluster, async (line) => {
    const { code, stdout, stderr } = await cluster.try("n1", ...line.split(" "));
    console.log(`$ muster ${line}\n${stdout}${stderr}`);
    assert.equal(code, 0);
    return stdout;
  });
});
