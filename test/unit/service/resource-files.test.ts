import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { describeHealth, describeResource } from "../../../src/core/index.ts";
import { readFiles } from "../../../src/drivers/checkpoints/read.ts";
import { Sealing } from "../../../src/drivers/checkpoints/sealing.ts";
import { CheckpointStore } from "../../../src/drivers/checkpoints/store.ts";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import { ResourceFiles } from "../../../src/service/checkpoints/resource-files.ts";
import type { Saved } from "../../../src/service/checkpoints/resource-files.ts";
import type { Contents } from "../../../src/service/peers/payloads.ts";
import { Driver } from "../core/driver.ts";

/**
 * Three nodes, one log, and a disk for each: the same paths, with the files of the acting node. What one sends takes
 * effect on all, in one order.
 */

let directory = "";
let driver: Driver;
let up: number[] = [];
let nodes: ResourceFiles[] = [];
const live = (name = ""): string => join(directory, "live/etc", name);

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), "muster-follow-"));
  driver = Driver.started();
  up = [1, 2, 3];
  nodes = up.map((id) => makeNode(id));
  driver.do({ verb: "group.create", name: "lan" });
  const privateProperties = { CommandLine: "kea" };
  const kea = { name: "kea", group: "lan", type: "Generic Application", privateProperties };
  driver.do({ verb: "resource.create", ...kea, checkpoints: [live()] });
});
afterEach(() => fs.rmSync(directory, { recursive: true, force: true }));

function makeNode(id: number, isShared = false): ResourceFiles {
  fs.mkdirSync(join(directory, `disk${id}`, "etc"), { recursive: true });
  const at = (node: number): ResourceFiles | null => (up.includes(node) ? nodes[node - 1]! : null);
  return new ResourceFiles({
    self: { id, name: `node${id}` },
    store: new CheckpointStore(join(directory, `store${id}`)),
    sealing: new Sealing(Buffer.alloc(32, 1), "cluster"),
    directory: join(directory, "muster"),
    isShared,
    state: () => driver.state,
    others: () => up.filter((node) => node !== id),
    record: async (command) => driver.command(command).outcome!.error,
    askFor: async (node, contents: Contents) => (await at(node)?.give(contents)) ?? null,
    askToKeep: async (node, contents) => (await at(node)?.keep(contents, id)) ?? false,
  });
}

const kea = (): ResourceRecord => driver.state.tables.resources.get(driver.state.resourceIdNamed("kea")!)!;

/** With the disk of a node in its place. */
async function on<Value>(node: number, action: (files: ResourceFiles) => Promise<Value> | Value): Promise<Value> {
  fs.renameSync(join(directory, `disk${node}`), join(directory, "live"));
  try {
    return await action(nodes[node - 1]!);
  } finally {
    fs.renameSync(join(directory, "live"), join(directory, `disk${node}`));
  }
}

const write = (node: number, text: string): Promise<void> => on(node, () => fs.writeFileSync(live("a"), text));
const read = (node: number): Promise<string> => on(node, () => fs.readFileSync(live("a"), "utf8"));
const names = (node: number): Promise<string[]> => on(node, () => fs.readdirSync(live()));
const save = (node: number, generation: number): Promise<Saved> =>
  on(node, async (files) => (await files.save(kea(), generation)).what);
const take = (node: number, generation: number): Promise<boolean> => on(node, (files) => files.take(kea(), generation));

describe("files of a resource that moves", () => {
  test("are those of its last owner, there and back", async () => {
    await take(1, 1);
    await write(1, "one");
    assert.equal(await save(1, 1), "saved");
    assert.equal(await save(1, 1), "same");
    assert.equal(await take(2, 2), true);
    assert.equal(await read(2), "one");
    await write(2, "two");
    await save(2, 2);
    await take(1, 3);
    assert.deepEqual([await read(1), await names(1)], ["two", ["a"]]);
  });

  test("are what they were made while it was offline, on the node that had it last", async () => {
    await write(1, "one");
    await save(1, 1);
    await write(1, "changed while it was offline");
    await take(1, 2);
    assert.equal(await read(1), "changed while it was offline");
    assert.deepEqual(await names(1), ["a"]);
  });

  test("are those of a backup afterwards, also on the node that had it last", async () => {
    await write(2, "from the other site");
    const files = await on(2, () => readFiles([live()]));
    await write(1, "one");
    await save(1, 1);
    await nodes[0]!.seed(kea().id, files);
    await take(1, 2);
    assert.deepEqual([await read(1), await names(1)], ["from the other site", ["a"]]);
  });

  test("are restored when all of them were deleted there", async () => {
    await write(1, "one");
    await save(1, 1);
    await on(1, () => fs.rmSync(live(), { recursive: true }));
    assert.equal(await save(1, 1), "failed");
    await take(1, 2);
    assert.equal(await read(1), "one");
  });

  test("are never those of a former owner that speaks late", async () => {
    await write(1, "one");
    await save(1, 1);
    await take(2, 2);
    await write(1, "late");
    assert.equal(await save(1, 1), "over");
    assert.equal(await take(1, 1), false);
    await take(3, 3);
    assert.equal(await read(3), "one");
  });

  test("are left alone where all nodes are one machine: what is there is the newest", async () => {
    await write(1, "one");
    await save(1, 1);
    await write(1, "changed, and not saved yet");
    // The other node has the same disk.
    await on(1, async () => assert.equal(await makeNode(2, true).take(kea(), 2), true));
    assert.equal(await read(1), "changed, and not saved yet");
  });

  test("are kept beside the new ones where they were changed meanwhile", async () => {
    await write(1, "one");
    await save(1, 1);
    await take(2, 2);
    await write(2, "two");
    await save(2, 2);
    await write(1, "by hand");
    await take(1, 3);
    const [, kept = ""] = await names(1);
    assert.match(kept, /^a\.muster-/);
    assert.equal(await read(1), "two");
    assert.equal(await on(1, () => fs.readFileSync(live(kept), "utf8")), "by hand");
  });
});

describe("contents", () => {
  test("are on other nodes before they count, so that the loss of one costs nothing", async () => {
    await write(1, "one");
    await save(1, 1);
    up = [2, 3];
    await take(3, 2);
    assert.equal(await read(3), "one");
  });

  test("that only lost nodes have are named, with what to do", async () => {
    up = [1];
    await write(1, "one");
    await save(1, 1);
    up = [2, 3];
    await assert.rejects(take(2, 2), /files that node1 saved last\. Start node1\..*--checkpoints none/);
  });

  test("are fetched by a node that was away", async () => {
    up = [1, 2];
    await write(1, "one");
    await save(1, 1);
    up = [1, 2, 3];
    nodes[2]!.tick(10_000);
    const contents = { resource: kea().id, digest: driver.state.tables.checkpoints.get(kea().id)!.saved!.digest };
    for (let attempt = 0; attempt < 200 && (await nodes[2]!.give(contents)) === null; attempt++)
      await new Promise((resolve) => setTimeout(resolve, 10));
    up = [3];
    await take(3, 2);
    assert.equal(await read(3), "one");
  });

  test("that no other node accepts are not reported as saved", async () => {
    const { keep } = ResourceFiles.prototype;
    for (const node of nodes.slice(1)) node.keep = async () => false;
    await write(1, "one");
    assert.equal(await save(1, 1), "failed");
    assert.match(driver.state.tables.checkpoints.get(kea().id)!.problem!, /Only node1 has the saved files/);
    for (const node of nodes.slice(1)) node.keep = keep;
    assert.equal(await save(1, 1), "saved");
    assert.equal(driver.state.tables.checkpoints.get(kea().id)!.problem, null);
  });
});

describe("earlier versions", () => {
  const versions = (): number[] =>
    describeResource(driver.state, "kea").checkpoints!.earlier.map(({ version }) => version);
  const edit = (text: string): Promise<Saved> => write(1, text).then(() => save(1, 1));
  const works = (): Promise<void> =>
    on(1, async (files) => files.noteWorked(kea(), 1, (await files.save(kea(), 1)).files!));

  test("the one that worked outlasts many edits, and a rollback puts it on the node that has the role", async () => {
    await edit("good");
    await works();
    for (let number = 2; number <= 9; number++) await edit(`typo ${number}`);
    assert.deepEqual(versions(), [8, 7, 6, 5, 4, 1]);
    await take(2, 2);
    driver.do({ verb: "resource.rollback", resource: "kea" });
    assert.equal(await save(2, 2), "over", "what is saved while it stops does not undo the rollback");
    await take(2, 2);
    assert.deepEqual([await read(2), await names(2)], ["good", ["a"]]);
    driver.do({ verb: "resource.rollback", resource: "kea", version: 9 });
    await take(3, 3);
    assert.equal(await read(3), "typo 9");
    await write(3, "fixed");
    assert.equal(await save(3, 3), "saved");
  });

  test("a rollback also works where all nodes share the files", async () => {
    nodes[0] = makeNode(1, true);
    for (const text of ["good", "typo"]) await edit(text);
    driver.refused({ verb: "resource.rollback", resource: "kea", version: 7 }, "MUSTER_INVALID_ARGUMENT");
    driver.do({ verb: "resource.rollback", resource: "kea" });
    await take(1, 1);
    assert.equal(await read(1), "good");
  });

  test("status names the change and the way back when the resource fails with new files", async () => {
    await edit("good");
    await works();
    await edit("typo");
    driver.command({ verb: "group.online", group: "lan" });
    driver.answer(driver.orders.shift()!, "failed", "syntax error");
    const line = describeHealth(driver.state, null).broken.at(-1)!;
    assert.match(line.text, /changed on node1 since it last worked.*version 1/);
    assert.equal(line.command, "muster resource rollback kea");
  });
});
