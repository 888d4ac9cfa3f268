import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeenDisk } from "../../../src/model/storage/disks.ts";
import { GIB, openSite, TOKEN } from "./site.ts";
import type { Site } from "./site.ts";

/** Disk commands name what they destroy, the same in a dry run, and refuse before their first change. */

const COPIES = "--copy n1:/dev/sdb --copy n2:/dev/sdb";

/** Every node has a device of its own and a shared one. All hold data. */
function usedSite(sizeBytes = GIB): Site {
  const site = openSite();
  const used = (id: string, device: string): SeenDisk => {
    const content = { kind: "signature", type: "btrfs", uuid: `of-${id}` } as const;
    return { id, device, sizeBytes, drivers: ["scsi"], content, problem: null };
  };
  site.facade.answers.disks = (node) => [used(`own-${node}`, "/dev/sdb"), used("shared", "/dev/sdc")];
  return site;
}

async function prepare(site: Site, lines: readonly string[]): Promise<Site> {
  for (const line of lines) await site.muster(line.split(" "));
  return site;
}

const ADD = "disk add data shared --force";
/** The simulated nodes do not use up the consent to format it. */
const ADDED = [ADD, "disk cancel data"];
const CREATE = `disk create data ${COPIES} --force`;

const LOSSES: readonly (readonly [before: readonly string[], line: string, ...named: RegExp[]])[] = [
  [[], ADD, /Everything on shared is erased. It holds btrfs of-shared/],
  [[], CREATE, /n1:own-n1 is erased. It holds btrfs of-own-n1/, /n2:own-n2 is erased. It holds btrfs of-own-n2/],
  [[CREATE], "disk replace data --copy n2:shared --force", /n2:shared is erased. It holds btrfs of-shared/],
  [[CREATE], "disk replace data --copy n2:own-n2", /The copy on n2 is erased. It is partly copied/],
  [[CREATE], "disk use-copy data --node n1", /the copy on n2 is overwritten/],
  [[CREATE], "disk remove data", /Only the copy on n1 is known to be complete/],
  [ADDED, "disk format data --force", /everything on shared is erased/],
  [ADDED, "disk repair data", /Damaged files .* are deleted/],
  [[...ADDED, "role create db --disk data -- sleep 9"], "disk repair data", /Role 'db' is interrupted/],
  [[...ADDED, "disk format data --force"], "volume add data", /'data' is erased at this start/],
  [[...ADDED, "volume add data"], "volume remove data", /still use \/ClusterStorage\/data are stopped/],
];

for (const isDegraded of [false, true])
  for (const [before, line, ...named] of LOSSES)
    test(`${line} names its loss, also in a dry run${isDegraded ? ", with a node down" : ""}`, async () => {
      const site = usedSite();
      if (isDegraded) site.facade.changeView([1, 1]);
      await prepare(site, before);
      const unchanged = site.summary();
      const preview = await site.muster([...line.split(" "), "--dry-run"]);
      assert.equal(site.summary(), unchanged);
      const output = await site.muster(line.split(" "));
      assert.notEqual(site.summary(), unchanged);
      for (const text of [preview, output]) for (const pattern of named) assert.match(text, pattern);
    });

const REFUSALS: readonly (readonly [before: readonly string[], line: string, error: RegExp])[] = [
  [[], `${ADD} --file-system xfs`, /XFS needs at least 300M/],
  [[], `${CREATE} --file-system xfs`, /XFS needs at least 300M/],
  [[CREATE], "disk add more own-n2 --force", /holds a copy of 'data'/],
  [[...ADDED, "disk format data --force"], "disk repair data", /muster disk cancel data/],
  [[...ADDED, "node pause n1 n2 n3"], "disk repair data", /No node could take 'data'/],
];

for (const [before, line, error] of REFUSALS)
  test(`${line} is refused with ${error}, and changes nothing`, async () => {
    const site = await prepare(usedSite(GIB / 8), before);
    const unchanged = site.summary();
    for (const more of [["--dry-run"], []]) await assert.rejects(site.muster([...line.split(" "), ...more]), error);
    assert.equal(site.summary(), unchanged);
  });

test("disk repair leaves the disk set to what it was set to, and no consent", async () => {
  for (const [before, state] of [
    [ADDED, "Offline"],
    [[...ADDED, "role create db --disk data -- sleep 9"], "Online"],
  ] as const) {
    const site = await prepare(usedSite(), [...before, "disk repair data"]);
    assert.equal((await site.client.ask("resource show", "data")).state, state);
    assert.deepEqual(site.facade.state().tables.disks.get("shared")!.consent, {});
  }
});

test("lists and metrics show the state of each copy", async () => {
  const site = await prepare(usedSite(), [CREATE]);
  assert.match(await site.muster(["disk", "list"]), /n1:Complete, n2:PartlyCopied/);
  const metrics = await fetch(`${site.url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } });
  assert.deepEqual(
    [...(await metrics.text()).matchAll(/^muster_disk_copy_state.*member="(\w+)",state="(\w+)"} 1$/gm)].map(
      ([, node, state]) => `${node}:${state}`,
    ),
    ["n1:Complete", "n2:PartlyCopied"],
  );
});

test("disk list shows the size and the free space that the owner reports", async () => {
  const site = await prepare(usedSite(), [...ADDED, "role create db --disk data -- sleep 9"]);
  site.facade.answers.diskSpaces = () => [{ name: "data", sizeBytes: 8 * GIB, freeBytes: 3 * GIB }];
  assert.match(await site.muster(["disk", "list"]), /SIZE +FREE[^]*\/srv\/data +8\D+3\D/);
});
