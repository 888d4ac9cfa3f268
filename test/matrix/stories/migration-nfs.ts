import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { ProcedureOutcome } from "../../../src/model/procedures/declaration.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask } from "../../storage/rounds/commands.ts";
import { VOLUME } from "../../volumes/rig.ts";
import { formCluster, migrateOften, muster, report, VM } from "./migration-rounds.ts";

/**
 * A machine without an operating system migrates between two hosts with their own
 * kernel. Its qcow2 image is on a Shared Volume with the NFS engine, and grows after the target has opened it. A target
 * that trusts a cached size or cached data would lose those writes. With --pool, the volume is that of a pool, on DRBD.
 */

const GIB = 1024 ** 3;

async function setUp(lab: Lab): Promise<void> {
  const first = lab.host("n1");
  await formCluster(lab);
  if (values.pool) await createInPool(first);
  else {
    await muster(first, "disk", "add", VOLUME, lab.storage!.disks[0]!.device);
    await muster(first, "volume", "add", VOLUME);
    report("the volume is online");
    await muster(first, "vm", "create", VM, "--volume", VOLUME, "--size", "64G", "--memory", "64M");
  }
}

/** The first guest creates the pool's volume, and each further disk makes it grow. */
async function createInPool(host: LabHost): Promise<void> {
  await muster(host, "pool", "create", "main", "--device", "n1:/dev/ubdb", "--device", "n2:/dev/ubdb");
  const small = ["vm", "create", "small", "--size", "100M", "--memory", "64M", "--no-start"];
  const preview = JSON.parse(await muster(host, ...small, "--dry-run", "--json")) as ProcedureOutcome;
  assert.match(preview.warnings.join(" "), /If its coordinator is lost, all of them pause/);
  await muster(host, ...small);
  const volumeBytes = async (): Promise<number> => (await ask<DiskView[]>(host, "/v1/disks"))![0]!.sizeBytes!;
  assert.ok((await volumeBytes()) < GIB);
  await muster(host, "vm", "resize", "small", "--size", "1G");
  await muster(host, "vm", "set", "small", "--add-disk", "1G");
  assert.ok((await volumeBytes()) > 2 * GIB);
  await assert.rejects(muster(host, "vm", "create", VM, "--size", "500G"), /can promise only/);
  await muster(host, "vm", "create", VM, "--size", "64G", "--memory", "64M");
  assert.ok((await volumeBytes()) > 66 * GIB);
  report("the volume has grown with its guests");
}

const { values } = parseArgs({ options: { migrations: { type: "string", default: "10" }, pool: { type: "boolean" } } });
if (!/^[1-9]\d?$/.test(values.migrations)) {
  console.log("Usage: migration-nfs.ts [--migrations 10] [--pool]");
  process.exit(2);
}
const storage = values.pool
  ? ({ storage: "drbd", disks: [128 * GIB] } as const)
  : ({ storage: "iscsi", disks: [GIB] } as const);
const kernel = { ...storage, memoryMb: 2_048, needsGate: true };
await withLab({ hosts: ["n1", "n2"], kernel }, async (lab) => {
  await setUp(lab);
  await migrateOften(lab, Number(values.migrations));
});
