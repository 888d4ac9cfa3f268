import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { test } from "node:test";
import { Archive, digestOfFiles, removeReadOnlyCopies, unpack } from "../../../src/drivers/containers/transfer.ts";
import { plant } from "./project.ts";

const LARGE = randomBytes(5_000_000);

/** @param beforePart called with the number of each part */
async function copy(top: string, from: string, source: string, beforePart = (_number: number): unknown => null) {
  using archive = new Archive(`${top}/${from}`);
  let number = 0;
  const order = { node: "n1", archive: archive.id, dataDirectory: `${top}/disk`, source };
  return await unpack(order, new AbortController().signal, async () => {
    await beforePart(number++);
    return Archive.readPart(archive.id);
  });
}

test("a tree arrives with its contents and modes, and its links are not followed", async (t) => {
  const top = plant(t, { "from/in/large": LARGE, "from/link": { link: "../canary" }, canary: "private" });
  fs.chmodSync(`${top}/from/in`, 0o750);
  assert.equal(await copy(top, "from", "one"), true);
  assert.ok(fs.readFileSync(`${top}/disk/one/in/large`).equals(LARGE));
  assert.equal(fs.readlinkSync(`${top}/disk/one/link`), "../canary");
  assert.equal(await digestOfFiles(`${top}/disk/one`), await digestOfFiles(`${top}/from`));
  assert.deepEqual(fs.readdirSync(`${top}/disk`), ["one"]);
});

test("a single file arrives under a fixed name, also if its own looks like an option", async (t) => {
  const top = plant(t, { "--version": "text" });
  await copy(top, "--version", "one");
  assert.equal(fs.readFileSync(`${top}/disk/one/file`, "utf8"), "text");
});

test("a directory on the disk is never overwritten", async (t) => {
  const top = plant(t, { "from/a": "first", "disk/one/a": "written since" });
  assert.equal(await copy(top, "from", "one"), false);
  assert.equal(fs.readFileSync(`${top}/disk/one/a`, "utf8"), "written since");
});

test("an interrupted copy leaves nothing, and can be repeated", async (t) => {
  const top = plant(t, { "from/large": LARGE });
  await assert.rejects(
    copy(top, "from", "one", (number) => number === 1 && assert.fail("lost")),
    /lost/,
  );
  assert.deepEqual(fs.readdirSync(`${top}/disk`), []);
  assert.equal(await copy(top, "from", "one"), true);
});

test("a file that changes while it is read fails the copy", async (t) => {
  const top = plant(t, { "from/large": LARGE });
  const change = (number: number) => number === 1 && fs.appendFileSync(`${top}/from/large`, "more");
  await assert.rejects(copy(top, "from", "one", change), /changed/);
  assert.deepEqual(fs.readdirSync(`${top}/disk`), []);
});

test("a second copy to the same disk does not damage the first", async (t) => {
  const top = plant(t, { "from/a": "a", "from/large": LARGE, "other/b": "b" });
  let second: Promise<unknown> = Promise.resolve();
  const interfere = (number: number) => number === 1 && (second = copy(top, "other", "two")).catch(() => null);
  const first = await copy(top, "from", "one", interfere).catch(() => false);
  await assert.rejects(second, /another command/);
  assert.equal(first, true);
  assert.deepEqual(fs.readdirSync(`${top}/disk/one`), ["a", "large"]);
});

test("an archive cannot be read after its command has stopped", async (t) => {
  const archive = new Archive(plant(t, {}));
  archive[Symbol.dispose]();
  await assert.rejects(Archive.readPart(archive.id), /has stopped/);
});

test("only unused copies of read-only mounts are removed", async (t) => {
  const names = [`files-${"0".repeat(16)}`, `files-${"1".repeat(16)}`, "files-of-users", `volume-${"0".repeat(16)}`];
  const top = plant(t, Object.fromEntries(names.map((name) => [`${name}/a`, ""])));
  await removeReadOnlyCopies(top, [names[1]!]);
  assert.deepEqual(fs.readdirSync(top), names.slice(1));
});
