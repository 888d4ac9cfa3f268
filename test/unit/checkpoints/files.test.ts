import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { CannotFollow, readFiles } from "../../../src/drivers/checkpoints/read.ts";
import { Sealing } from "../../../src/drivers/checkpoints/sealing.ts";
import { CheckpointStore } from "../../../src/drivers/checkpoints/store.ts";
import { writeFiles } from "../../../src/drivers/checkpoints/write.ts";
import type { FileSet } from "../../../src/model/checkpoints.ts";
import { CHECKPOINT_BYTES_MAX } from "../../../src/model/checkpoints.ts";

/** Files that are read on one node and put back on another: on a real file system. */

let directory = "";
let top = "";

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), "muster-files-"));
  top = join(directory, "etc");
});
afterEach(() => fs.rmSync(directory, { recursive: true, force: true }));

function put(name: string, content: string, mode = 0o644): void {
  const path = join(top, name);
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, content);
  fs.chmodSync(path, mode);
}

const text = (name: string): string => fs.readFileSync(join(top, name), "utf8");
const names = (): string[] => fs.readdirSync(top, { recursive: true }).map(String).sort();
const NOON = new Date("2026-03-04T12:00:00Z");

/** Puts them back where nothing, everything or some are as they were left. */
function restore(saved: FileSet, isKnown: (path: string) => boolean): Promise<readonly string[]> {
  return writeFiles(saved, { paths: [top], isKnown: ({ path }) => isKnown(path), now: () => NOON });
}

describe("files that follow a resource", () => {
  test("come back with permissions, owner, links and empty directories", async () => {
    put("kea.conf", "a", 0o640);
    put("keys/secret", "s", 0o600);
    fs.mkdirSync(join(top, "empty"), { mode: 0o750 });
    fs.symlinkSync("kea.conf", join(top, "current"));
    if (process.getuid?.() === 0) fs.chownSync(join(top, "kea.conf"), 1, 2);
    const saved = await readFiles([top]);
    const before = fs.lstatSync(join(top, "kea.conf"));
    fs.rmSync(top, { recursive: true });
    assert.deepEqual(await restore(saved, () => true), []);
    assert.deepEqual(names(), ["current", "empty", "kea.conf", "keys", "keys/secret"]);
    assert.equal(fs.readlinkSync(join(top, "current")), "kea.conf");
    const after = fs.lstatSync(join(top, "kea.conf"));
    assert.deepEqual([after.mode, after.uid, after.gid], [before.mode, before.uid, before.gid]);
    assert.equal(fs.statSync(join(top, "empty")).mode & 0o777, 0o750);
    assert.deepEqual(await readFiles([top]), saved);
  });

  test("replace files that were not changed here, and remove those that were deleted", async () => {
    put("a", "new");
    const saved = await readFiles([top]);
    put("a", "old");
    put("gone/b", "deleted elsewhere");
    assert.deepEqual(await restore(saved, () => true), []);
    assert.deepEqual([names(), text("a")], [["a"], "new"]);
  });

  test("leave beside them what was changed here", async () => {
    put("a", "new");
    const saved = await readFiles([top]);
    put("a", "changed by hand");
    put("own", "made by hand");
    const kept = await restore(saved, () => false);
    assert.deepEqual(kept.toSorted(), [`${top}/a.muster-20260304-120000`, `${top}/own.muster-20260304-120000`]);
    assert.equal(text("a"), "new");
    assert.equal(text("a.muster-20260304-120000"), "changed by hand");
    // What is kept does not follow, and is not taken away.
    assert.deepEqual(
      (await readFiles([top])).files.map(({ path }) => path),
      [top, join(top, "a")],
    );
    assert.deepEqual(await restore(saved, () => false), []);
    assert.equal(names().length, 3);
  });

  test("only so many local versions are kept", async () => {
    put("a", "new");
    const saved = await readFiles([top]);
    for (let number = 1; number <= 8; number++) {
      put("a", `by hand ${number}`);
      const now = (): Date => new Date(NOON.getTime() + number * 60_000);
      await writeFiles(saved, { paths: [top], isKnown: () => false, now });
    }
    const kept = names().filter((name) => name.startsWith("a.muster-"));
    assert.equal(kept.length, 5);
    assert.ok(kept.some((name) => text(name) === "by hand 8"));
  });

  test("a change of permissions alone keeps nothing beside", async () => {
    put("a", "same", 0o600);
    const saved = await readFiles([top]);
    put("a", "same", 0o644);
    assert.deepEqual(await restore(saved, () => false), []);
    assert.equal(fs.statSync(join(top, "a")).mode & 0o777, 0o600);
  });

  test("a directory in the place of a file is kept whole", async () => {
    put("a", "new");
    const saved = await readFiles([top]);
    fs.rmSync(join(top, "a"));
    put("a/inside", "by hand");
    const kept = await restore(saved, () => false);
    assert.equal(kept.length, 2);
    assert.equal(text("a"), "new");
  });

  test("paths that were added since are left as they are", async () => {
    put("a", "x");
    const saved = await readFiles([join(top, "a")]);
    put("b", "here");
    await writeFiles(saved, { paths: [join(top, "a"), join(top, "b")], isKnown: () => true, now: () => NOON });
    assert.equal(text("b"), "here");
  });

  test("a directory that cannot be written is reported, and no partial file is left", async () => {
    put("a", "new");
    const saved = await readFiles([top]);
    fs.rmSync(top, { recursive: true });
    // Not even root can make a directory in a file.
    fs.writeFileSync(join(directory, "file"), "");
    const elsewhere = JSON.parse(JSON.stringify(saved).replaceAll(top, join(directory, "file/etc"))) as FileSet;
    const paths = [join(directory, "file/etc")];
    await assert.rejects(writeFiles(elsewhere, { paths, isKnown: () => true, now: () => NOON }), { code: "ENOTDIR" });
  });
});

describe("reading", () => {
  test("refuses what is too large, with the name of what is", async () => {
    put("small", "x");
    put("zlarge", "x".repeat(CHECKPOINT_BYTES_MAX));
    await assert.rejects(readFiles([top]), (error: Error) => {
      assert.ok(error instanceof CannotFollow);
      assert.match(error.message, /larger than 4M, including .*zlarge/);
      return true;
    });
  });

  test("a path that is gone is not taken for one that was emptied", async () => {
    await assert.rejects(readFiles([top]), /There is no .*etc/);
    assert.deepEqual((await readFiles([top], true)).files, []);
  });

  test("never sees half of a file that is being written", async () => {
    put("a", "begun");
    let turn = 0;
    const writing = setInterval(() => {
      if (turn++ < 15) return put("a", `begun ${turn}`);
      clearInterval(writing);
      put("a", "done");
    }, 20);
    const [, file] = (await readFiles([top])).files;
    assert.equal(file?.kind === "file" && Buffer.from(file.content, "base64").toString(), "done");
  });

  test("sockets stay where they are", async () => {
    put("a", "x");
    const { createServer } = await import("node:net");
    const server = createServer().listen(join(top, "socket"));
    await new Promise((resolve) => server.once("listening", resolve));
    const saved = await readFiles([top]);
    await restore(saved, () => false);
    assert.deepEqual(names(), ["a", "socket"]);
    server.close();
  });
});

describe("encryption", () => {
  const sealing = new Sealing(Buffer.alloc(32, 7), "cluster");

  test("sealed data reveals nothing, and opens only with the right key and name", async () => {
    put("secret", "correct horse battery staple".repeat(10));
    const files = await readFiles([top]);
    const digest = sealing.digest(files);
    const sealed = await sealing.seal(files, digest);
    assert.equal(sealed.includes("horse"), false);
    assert.equal(sealed.includes("secret"), false);
    assert.deepEqual(await sealing.open(sealed, digest), files);
    assert.equal(await sealing.open(sealed, "0".repeat(64)), null);
    assert.equal(await new Sealing(Buffer.alloc(32, 8), "cluster").open(sealed, digest), null);
    sealed[20]! ^= 1;
    assert.equal(await sealing.open(sealed, digest), null);
    assert.equal(await sealing.open(Buffer.alloc(3), digest), null);
  });
});

describe("what a node keeps", () => {
  const digest = (letter: string): string => letter.repeat(64);

  test("contents are there until no resource needs them; new ones get time to be named", async () => {
    const store = new CheckpointStore(directory);
    await store.write("r1.2", digest("a"), Buffer.from("old"));
    await store.write("r1.2", digest("b"), Buffer.from("new"));
    const hourAgo = new Date(Date.now() - 3_600_000);
    fs.utimesSync(join(directory, `r1.2.${digest("a")}`), hourAgo, hourAgo);
    const missing = await store.tidy(new Map([["r1.3", [digest("c")]]]));
    assert.deepEqual(missing, [["r1.3", digest("c")]]);
    assert.equal(await store.read("r1.2", digest("a")), null);
    assert.equal(String(await store.read("r1.2", digest("b"))), "new");
    assert.equal(fs.statSync(join(directory, `r1.2.${digest("b")}`)).mode & 0o777, 0o600);
  });

  test("how it had the files is known after a restart, and a damaged list is no obstacle", async () => {
    const store = new CheckpointStore(directory);
    await store.remember("r1.2", { "/a": "1" });
    assert.deepEqual(new CheckpointStore(directory).known("r1.2"), { "/a": "1" });
    await store.remember("r1.2", undefined);
    assert.equal(new CheckpointStore(directory).known("r1.2"), undefined);
    fs.writeFileSync(join(directory, "known.json"), "{");
    assert.equal(new CheckpointStore(directory).known("r1.2"), undefined);
  });

  test("a name from another node leads nowhere else", async () => {
    const store = new CheckpointStore(directory);
    await assert.rejects(store.read("../../etc/passwd", digest("a")), /is not the name of a checkpoint/);
  });
});
