import assert from "node:assert/strict";
import { test } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import { STORAGE_NAME } from "../../src/lab/plan.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { ASK_MS, sh, until } from "./rounds/commands.ts";
import { runInKernel, slowInQemu } from "./run-in-kernel.ts";

/** One start takes 10 s in user-mode Linux, nearly all of it to load Ceph's programs. */
const SAMPLE = /rules 1, 3 and 5/;

test("the driver rbd keeps the rules of the blocklist", await slowInQemu(), () =>
  runInKernel("rbd-fence.ts", { storage: "ceph" }, SAMPLE),
);

if (!IS_SAMPLE) {
  test("the driver rbd does what every driver does", () => runInKernel("rbd.ts", { storage: "ceph" }));
  test("the driver rbd reports faults", () => runInKernel("rbd-faults.ts", { storage: "ceph" }));
  test("muster disk create, add and grow with Ceph", () =>
    withLab({ hosts: 1, kernel: { storage: "ceph", needsGate: true } }, async (lab) => {
      await formCluster(lab, "slow");
      await administer(new LabCluster(lab));
    }));
}

async function administer(cluster: LabCluster): Promise<void> {
  const [host, storage] = [cluster.host("n1"), cluster.lab.host(STORAGE_NAME)];
  const muster = (line: string) => cluster.muster("n1", ...line.split(" "));
  const refusal = async (line: string) => (await cluster.refused("n1", ...line.split(" "))).message;
  assert.match(await refusal("disk create data --rbd none --size 64M"), /on n1, Ceph has no pool 'none'/);
  assert.match(await refusal("disk create data --rbd rbd"), /--size/);
  await muster("disk create data --rbd rbd --size 64M --dry-run");
  // `rbd rm` leaves this record of an image that another cluster has used.
  await sh(storage, "rados --pool rbd setomapval muster.data '0123456789abcdef 7 0123456789abcdef 10.77.0.99:0/1' -");
  await muster("disk create first --rbd rbd/data --size 64M");
  assert.match(await refusal("disk create first --rbd rbd/second --size 64M"), /first/);
  assert.equal(await sh(storage, "rbd list"), "data\n");

  const uuidOf = async (name: string) =>
    /"FileSystemUuid": *"[\da-f-]{36}"/.exec(await muster(`resource show ${name} --json`))![0];
  const uuid = await uuidOf("first");
  await muster("disk remove first");
  await muster("disk add data rbd:rbd/data --ceph-user admin");
  assert.equal(await uuidOf("data"), uuid);

  await muster("role create files --disk data:/srv/data -- sleep infinity");
  assert.match(await refusal("disk grow data --size 32M"), /cannot shrink/);
  await muster("disk grow data --size 256M");
  assert.ok(Number(await sh(host, "df --output=size -m /srv/data | tail -1")) > 200);

  const client = "cat /sys/bus/rbd/devices/0/client_addr";
  const fenced = await sh(host, client);
  await sh(storage, `ceph osd blocklist add ${fenced}`);
  const mounted = async () => (await sh(host, `! mountpoint -q /srv/data || ${client} || :`)).trim();
  await until("the role restarts with a new client", async () => !["", fenced.trim()].includes(await mounted()), {
    everyMs: ASK_MS,
  });
}
