import assert from "node:assert/strict";
import type { ClusterView } from "../../../src/model/views.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { ADDRESS, createTable } from "../../storage/rounds/database.ts";
import { checkSafety } from "../../support/safety.ts";
import { Client } from "../client.ts";
import type { Site } from "../site.ts";
import { createPool, diskNamed, GIB, isRedundant, POOL, report, untilPool, withPoolSite } from "./pool-site.ts";

/**
 * From empty disks to PostgreSQL and a shared volume in three commands. One node is lost for good, and after the
 * rebuild another. Every acknowledged row and file must still be there. Then the first node returns with a new disk.
 */

const FILES = "/ClusterStorage/files";
const WRITER = `number=0; while :; do number=$((number + 1))
  echo $number | dd of=${FILES}/$number conv=fsync status=none && echo $number; sleep 0.2; done`;

async function checkRows(client: Client): Promise<void> {
  await until("the database serves", () => client.isServedFor(1_000));
  const lost = await client.lostWrites();
  checkSafety("lost write", () => assert.deepEqual(lost, []));
}

async function statusText(site: Site): Promise<string> {
  return (await site.ask<ClusterView>("/cluster"))?.problems.join(" ") ?? "";
}

/** The database starts from the snapshot, which must lack the rows that came later. */
async function checkSnapshot(site: Site, owner: string): Promise<void> {
  const host = site.lab.host(owner);
  await sh(host, "echo before > /srv/data/marker");
  const object = JSON.parse(await site.muster("disk snapshot create data-data nightly --json"));
  const seen = await sh(
    host,
    `echo after > /srv/data/marker; sync -f /srv/data
    mkdir -p /mnt/snapshot; mount -o ro ${object.device} /mnt/snapshot
    cat /mnt/snapshot/marker; umount /mnt/snapshot
    e2fsck -fn ${object.device} > /dev/null; blockdev --getro ${object.device}`,
  );
  assert.equal(seen, "before\n1\n");
  await sh(host, `mount -o ro ${object.device} /mnt/snapshot`);
  const deletion = site.muster("disk snapshot delete data-data nightly");
  await assert.rejects(deletion, /On n\d, a volume cannot be erased .* umount \/mnt\/snapshot/);
  await sh(host, "umount /mnt/snapshot");
}

await withPoolSite(["n1", "n2", "n3"], { disks: [2 * GIB, 2 * GIB] }, async (site) => {
  const { lab } = site;
  await createPool(site, "--rebuild-after 20s");
  await site.muster(`role create data --template postgresql --size 300M --address ${ADDRESS}`);
  await site.muster("volume add files --size 200M");
  report("PostgreSQL and the volume are online");
  const { ownerNode, copies } = await diskNamed(site, "data-data");
  const [first, second] = [ownerNode!, copies.find(({ node }) => node !== ownerNode)!.node];
  const third = site.nodes.find((node) => node !== first && node !== second)!;
  await createTable(lab, first);
  const client = new Client(lab.client, { protocol: "postgresql", address: ADDRESS });
  const writer = lab.host(third).spawn(["sh", "-c", WRITER], { stdio: ["ignore", "pipe", "ignore"] });
  let files = "";
  writer.stdout!.on("data", (piece: Buffer) => (files += piece));
  await checkSnapshot(site, first);
  await site.muster("disk grow data-data --size 600M");
  assert.ok((await diskNamed(site, "data-data")).sizeBytes! > 500 * 1024 ** 2);
  assert.doesNotMatch(await sh(lab.host(first), "dmesg"), /Began resync/);
  report("the disk has grown without a synchronization");

  await site.powerOff(first);
  await checkRows(client);
  await until("status announces the rebuild", async () => /is rebuilt on/.test(await statusText(site)), {
    everyMs: ASK_MS,
  });
  const isOffFirst = (pool: Parameters<typeof isRedundant>[0]): boolean =>
    isRedundant(pool) && pool.disks.every((disk) => disk.copies.every(({ node }) => node !== first));
  await untilPool(site, "all copies are rebuilt", isOffFirst);
  await sleepMs(12_000);
  const { members } = await untilPool(site, "the pool answers", () => true);
  const { usedBytes, promisedBytes } = members.find(({ node }) => node === third)!;
  assert.ok(usedBytes < promisedBytes / 3, `the rebuild has allocated ${usedBytes} of ${promisedBytes} bytes`);
  report(`${first} is lost. Its copies are rebuilt, and ${third} uses ${usedBytes} of ${promisedBytes} bytes`);

  await site.powerOff(second);
  await checkRows(client);
  const before = files;
  await until("the volume takes writes", () => files !== before);
  const acknowledged = files.trim().split("\n");
  const stored = (await sh(lab.host(third), `cat ${FILES}/[0-9]*`)).split("\n");
  checkSafety("lost write", () =>
    assert.deepEqual(
      acknowledged.filter((one) => !stored.includes(one)),
      [],
    ),
  );
  report(`${second} is lost too. All ${client.writes.length} rows and ${acknowledged.length} files are there`);

  await lab.powerOn(first);
  await sh(lab.host(first), "wipefs --all /dev/ubdb");
  await site.cluster.try(first, "node", "start");
  await until("status names the missing device", async () => /is missing.*start over/.test(await statusText(site)), {
    everyMs: ASK_MS,
  });
  await site.muster(`pool add-device ${POOL} --device ${first}:/dev/ubdc`);
  await untilPool(site, "the new device has the copies", isRedundant);
  await site.boot(second);
  await untilPool(
    site,
    "the old copies are erased",
    (pool) => pool.state === "Healthy" && pool.unusedVolumes.length === 0,
  );
  report(`${first} has a new disk and its copies again`);

  await site.muster(`pool remove-device ${POOL} ${third}`);
  await checkRows(client);
  assert.equal(await sh(lab.host(third), "blkid -p /dev/ubdb || :"), "");
  await site.muster("disk verify data-data");
  const verification = (await site.ask<{ id: number; kind: string }[]>("/operations"))!.findLast(
    ({ kind }) => kind === "disk.verify",
  )!;
  await site.muster(`operation wait ${verification.id}`);
  report(`${third} has left the pool, and the copies are equal`);
});
