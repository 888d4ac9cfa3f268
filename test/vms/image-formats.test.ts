import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { sizeOfImage } from "../../src/drivers/qemu/image-conversion.ts";
import { createFiles } from "../../src/drivers/qemu/new-disks.ts";
import type { NewImage } from "../../src/model/vms/requests.ts";
import type { VmDisk } from "../../src/model/vms/spec.ts";

/** New disks from images that the real qemu-img has written. */

const directory = mkdtempSync(join(tmpdir(), "muster-formats-"));
after(() => rmSync(directory, { recursive: true }));
const sh = (script: string) => execFileSync("sh", ["-ec", script], { cwd: directory, encoding: "utf8" });
const CONTROL = { signal: new AbortController().signal, progress: () => undefined };
const diskAt = (name: string): VmDisk => {
  const source = `${directory}/${name}`;
  return { name: "disk0", source, kind: "file", format: "qcow2", media: "disk", slot: 8, settings: {} };
};

async function create(content: NewImage["content"]): Promise<void> {
  sh("rm -f new");
  await createFiles({ directory: null, images: [{ disk: diskAt("new"), content }], dryRun: false }, CONTROL);
}

const copy = (name: string) => create({ kind: "copy", path: `${directory}/${name}`, sizeBytes: null });

async function refuses(name: string, problem: RegExp): Promise<void> {
  await assert.rejects(copy(name), problem);
  assert.ok(!existsSync(`${directory}/new`));
}

sh("head -c 1M /dev/urandom > raw; truncate -s 7M raw; head -c 512K /dev/urandom | od -x | head -c 1M >> raw");

/** The options of qemu-img, and numbers of bytes without which data is missing. */
const FORMATS = {
  "a.qcow2": ["-O qcow2", 512, 200_000],
  "compressed.qcow2": ["-c -O qcow2", 1_024],
  "sparse.vmdk": ["-O vmdk", 512, 200_000],
  "stream.vmdk": ["-O vmdk -o subformat=streamOptimized", 70_000],
  "a.vhdx": ["-O vhdx -o block_size=1M", 1_500_000],
  "a.vdi": ["-O vdi", 512, 1_500_000],
  "dynamic.vhd": ["-O vpc -o force_size", 4_096],
  "fixed.vhd": ["-O vpc -o subformat=fixed,force_size", 4_096],
} as const;

for (const [name, [options, ...cuts]] of Object.entries(FORMATS))
  test(`${name} is copied, unless it is truncated`, async () => {
    sh(`qemu-img convert -f raw ${options} raw ${name}`);
    assert.equal(await sizeOfImage(`${directory}/${name}`), 8 * 1024 ** 2);
    await copy(name);
    sh("qemu-img compare -f raw -F qcow2 raw new");
    for (const cut of cuts) {
      sh(`head -c -${cut} ${name} > cut-${name}`);
      await refuses(`cut-${name}`, /is truncated or damaged|cannot be converted/);
    }
  });

test("the disk of an OVA must match its manifest", async () => {
  sh(`qemu-img convert -f raw -O vmdk -o subformat=streamOptimized raw d.vmdk; echo '<Envelope/>' > d.ovf
    sha256sum --tag d.ovf d.vmdk > d.mf; tar --format=ustar -cf good.ova d.ovf d.mf d.vmdk
    echo >> d.vmdk; tar -cf changed.ova d.ovf d.vmdk d.mf; head -c 500K good.ova > cut.ova`);
  await copy("good.ova");
  sh("qemu-img compare -f raw -F qcow2 raw new");
  await refuses("changed.ova", /does not match the manifest/);
  await refuses("cut.ova", /cut off within d.vmdk/);
});

test("a VMDK with a parent or with extents is refused", async () => {
  sh(`qemu-img create -q -f vmdk parent.vmdk 8M; qemu-img create -q -f vmdk -b $PWD/parent.vmdk -F vmdk child.vmdk
    qemu-img create -q -f vmdk -o subformat=monolithicFlat flat.vmdk 8M`);
  await refuses("child.vmdk", /has a backing file/);
  await refuses("flat.vmdk", /names other files/);
});

test("a disk is copied as it is, or as it was at a snapshot, and stays sparse", async () => {
  sh(`qemu-img convert -f raw -O qcow2 raw own; qemu-img snapshot -c before own; qemu-io -c 'write 0 4k' own`);
  const content = { kind: "disk", from: diskAt("own"), sizeBytes: 8 * 1024 ** 2 } as const;
  await create({ ...content, snapshot: "before" });
  sh("qemu-img compare -f raw -F qcow2 raw new; qemu-img check new; test $(stat -c %s new) -lt 3000000");
  await create({ ...content, snapshot: null });
  sh("qemu-img compare own new");
});

test("a VHD has the size of its footer, also if its creator's geometry is smaller", async () => {
  for (const [creator, subformat] of [
    ["vbox", "fixed"],
    ["wa\0\0", "fixed"],
    ["vbox", "dynamic"],
  ] as const) {
    sh(`qemu-img convert -f raw -O vpc -o subformat=${subformat},force_size raw other.vhd`);
    const image = readFileSync(`${directory}/other.vhd`);
    for (const at of subformat === "fixed" ? [image.length - 512] : [0, image.length - 512]) {
      const footer = image.subarray(at, at + 512);
      footer.write(creator, 28, "latin1");
      // 240 cylinders, 4 heads and 17 sectors, as the specification rounds 8 MiB down.
      footer.set([0, 240, 4, 17], 56);
      footer.writeUInt32BE(0, 64);
      footer.writeInt32BE(~footer.reduce((sum, byte) => sum + byte, 0), 64);
    }
    writeFileSync(`${directory}/other.vhd`, image);
    await copy("other.vhd");
    sh("qemu-img compare -f raw -F qcow2 raw new");
  }
});
