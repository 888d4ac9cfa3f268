import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import type { BlockDevice } from "../../../src/drivers/storage/devices.ts";
import { initiatorsOf } from "../../../src/drivers/storage/initiators.ts";
import { changeLedger } from "../../../src/model/storage/disk-ledger.ts";
import type { DiskLedger } from "../../../src/model/storage/disk-ledger.ts";

const sysfs = mkdtempSync(`${tmpdir()}/muster-sysfs-`);
after(() => rmSync(sysfs, { recursive: true }));

const ID = "6f1c2a44-0c1e-4d55-9f0a-3b1d5c7e9a10";
const NQN = `nqn.2014-08.org.nvmexpress:uuid:${ID}`;

function link(directory: string, name: string, target: string): void {
  mkdirSync(`${sysfs}/${directory}`, { recursive: true });
  symlinkSync(`${sysfs}/${target}`, `${sysfs}/${directory}/${name}`);
}

test("an NVMe disk has the host id and NQN of its controllers, with and without the kernel's multipath", () => {
  for (const name of ["nvme0", "nvme1", "nvme2"]) mkdirSync(`${sysfs}/${name}`);
  for (const name of ["nvme0", "nvme1"]) {
    writeFileSync(`${sysfs}/${name}/hostid`, `${ID}\n`);
    writeFileSync(`${sysfs}/${name}/hostnqn`, `${NQN}\n`);
    link("nvme-subsys0", name, name);
  }
  link("block/nvme0n1", "device", "nvme-subsys0");
  link("block/nvme1n1", "device", "nvme1");
  link("block/nvme2n1", "device", "nvme2");
  const of = (name: string) => initiatorsOf({ name, paths: [] as readonly string[] } as BlockDevice, sysfs);
  assert.deepEqual(["nvme0n1", "nvme1n1", "nvme2n1"].map(of), [[ID, NQN], [ID, NQN], []]);
});

test("a node with the NVMe host id of an earlier owner may not take the disk", () => {
  const take = (ledger: DiskLedger, node: string, names: string[]) =>
    changeLedger(ledger, { node, lineage: 0 }, { kind: "initiators", names, replaces: false });
  const { ledger } = take({ generation: 0, node: null, clients: [] }, "n1", [ID, NQN]);
  assert.match(take(ledger, "n2", [ID, "nqn.other"]).refusal ?? "", /same NVMe host id.* as n1/);
  assert.equal(take(ledger, "n1", [ID, NQN]).refusal, null);
});
