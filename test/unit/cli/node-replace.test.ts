import assert from "node:assert/strict";
import { after, test } from "node:test";
import { rebuildCopies } from "../../../src/cli/commands/node-replace.ts";
import { connect } from "../../../src/cli/connect.ts";
import { replicatedDisks } from "../../../src/core/index.ts";
import type { SeenDisk } from "../../../src/model/storage/disks.ts";
import { openInProcess } from "./in-process.ts";

const { facade, muster, close } = await openInProcess();
after(close);

test("a copy is rebuilt on a device with data only by force, and a running synchronization is left alone", async () => {
  // Without a serial number, the new machine's device has the id of the old one.
  const empty = {
    id: "/dev/sdb",
    device: "/dev/sdb",
    sizeBytes: 1024 ** 3,
    drivers: ["plain"],
    problem: null,
  } as const;
  let second: Partial<SeenDisk> = {};
  facade.answers.disks = async (node) => [{ ...empty, content: { kind: "empty" }, ...(node === "n2" && second) }];
  await muster("disk create data --copy n1:/dev/sdb --copy n2:/dev/sdb");
  assert.match(await muster("node replace n2 --copy data=/dev/sdb"), /it needs --with/);
  assert.match(await muster("node replace n2 --with spare --copy /dev/sdb"), /DISK=DEVICE/);
  assert.match(await muster("node replace n3 --with spare --copy data=/dev/sdb"), /n3 has no copy of a disk 'data'/);

  const client = await connect({});
  const rebuild = (options: { readonly force?: true }): Promise<void> =>
    rebuildCopies(client, "n2", [{ disk: "data", device: "/dev/sdb" }], { ...options, wait: false });
  const ledger = () => replicatedDisks(facade.state())[0]!.ledger;
  second = { content: { kind: "unknown" } };
  await assert.rejects(rebuild({}), /To erase that, add --force/);
  await rebuild({ force: true });
  assert.partialDeepStrictEqual(ledger().fresh.at(-1), { copy: "n2:/dev/sdb", force: true, isUnconfirmed: true });

  second = { problem: "it is in use" };
  await facade.command({ verb: "operation.begin", kind: "disk.sync", resource: "data", node: "n2" });
  const sync = (await client.ask("operation list")).find(({ kind }) => kind === "disk.sync")!;
  facade.answers.progress = async () => ({ [sync.id]: { fraction: 0.4, leftMs: null } });
  const { version } = ledger();
  await rebuild({ force: true });
  assert.equal(ledger().version, version);
});
