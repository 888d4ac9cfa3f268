import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../src/automation/index.ts";
import { openOffice, TOKEN } from "./cluster.ts";

test("a script reads a shared volume, moves it, and puts it in maintenance", async (context) => {
  const { api, url, facade } = await openOffice();
  context.after(() => api.close());
  await facade.addVolume();
  const access = { name: "db volume", group: "db", type: "Volume Access", privateProperties: { Volume: "data" } };
  await facade.command({ verb: "resource.create", ...access });
  const volume = (await Cluster.Open(url, { token: TOKEN })).SharedVolumes[0]!;
  assert.deepEqual(
    await Promise.all([volume.Path, volume.State, volume.Size, volume.PercentFree, volume.UsedBy[0]!.Name]),
    ["/ClusterStorage/data", "Active", 4_096, 25, "db"],
  );
  assert.equal(await (await volume.Disk)!.Driver, "scsi");
  const other = (await (await volume.OwnerNode)!.Name) === "n2" ? "n3" : "n2";
  await (await volume.Group).Move(other, 0);
  facade.followVolumes();
  assert.equal(await (await volume.OwnerNode)!.Name, other);
  await (await volume.Resource).Offline(0);
  facade.followVolumes();
  assert.deepEqual([await volume.MaintenanceMode, await volume.OwnerNode], [true, null]);
  assert.deepEqual(
    (await volume.NodeStates).map(({ state }) => state),
    ["Unavailable", "Unavailable", "Unavailable"],
  );
});

test("a script removes a shared volume, and makes another one of its disk", async (context) => {
  const { api, url, facade } = await openOffice();
  context.after(() => api.close());
  await facade.addVolume();
  const volumes = (await Cluster.Open(url, { token: TOKEN })).SharedVolumes;
  const disk = (await volumes["data"]!.Disk)!;
  const following = setInterval(() => facade.followVolumes(), 20);
  context.after(() => clearInterval(following));
  await volumes.DeleteItem("data");
  assert.deepEqual([await volumes.Count, await (await disk.Group).Name], [0, "Available Storage"]);
  const added = await volumes.CreateItem("archive", disk);
  assert.deepEqual([await added.Path, await (await added.Disk)!.Name], ["/ClusterStorage/archive", await disk.Name]);
});
