import assert from "node:assert/strict";
import { after, test } from "node:test";
import { openInProcess } from "./in-process.ts";

const { facade, muster, close } = await openInProcess();
after(close);

const empty = { sizeBytes: 1024 ** 3, drivers: ["plain"], content: { kind: "empty" }, problem: null } as const;
facade.answers.disks = async (node) => [{ ...empty, id: `serial:${node}`, device: "/dev/sdb" }];
facade.answers.progress = async () => ({ 2: { fraction: 0.415, leftMs: 90_000 } });

test("a replicated disk is created, and its synchronization shows its progress and its outcome", async () => {
  assert.match(await muster("disk create data"), /give --size, or --copy NODE:DEVICE twice/);
  const create = "disk create data --copy n1:/dev/sdb --copy n2:/dev/sdb";
  assert.match(await muster(`${create} --dry-run`), /n1:serial:n1 and n2:serial:n2 would be formatted/);
  assert.match(await muster("operation list"), /There are no operations/);
  assert.match(await muster(create), /Added disk 'data', formatted with ext4/);
  await facade.command({ verb: "operation.begin", kind: "disk.sync", resource: "data", node: "n2" });
  assert.match(
    await muster("disk show data"),
    /n1 +serial:n1 +Complete .*\nn2 +serial:n2 +PartlyCopied .*\nOperation 2 .*: 41 %, .* left/,
  );
  assert.match(await muster("status"), /one complete copy, on n1/);
  assert.match(await muster("operation wait 2 --timeout 1s"), /on n2: 41 %/);
  assert.match(await muster("operation cancel 2"), /cannot be cancelled/);
  assert.match(await muster("operation show 9"), /There is no operation '9'/);
  assert.match(await muster("disk replace data --copy n3:/dev/sdb --from n2"), /n3:serial:n3 is being filled/);
  await facade.command({ verb: "operation.finish", id: 2, status: "cancelled", result: "The copy was replaced." });
  assert.match(await muster("operation wait 2"), /has not succeeded. The copy was replaced/);
});
