import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { readFiles } from "../../../src/drivers/checkpoints/read.ts";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { FileFollower } from "../../../src/service/checkpoints/file-follower.ts";
import type { Saved } from "../../../src/service/checkpoints/resource-files.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { until } from "../../support/until.ts";

/** Changes of real files are noticed, however programs write them. */

let directory = "";
let followers: FileFollower[] = [];
beforeEach(() => (directory = fs.mkdtempSync(join(tmpdir(), "muster-watch-"))));
afterEach(() => {
  for (const follower of followers) follower.close();
  followers = [];
  fs.rmSync(directory, { recursive: true, force: true });
});

/** What was saved, oldest first. */
function follow(...paths: readonly string[]): { readonly saved: string[]; readonly follower: FileFollower } {
  const saved: string[] = [];
  const save = async ({
    checkpoints = [],
  }: ResourceRecord): Promise<{ what: Saved; files: Awaited<ReturnType<typeof readFiles>> }> => {
    const files = await readFiles(checkpoints);
    const text = files.files.map((file) => (file.kind === "file" ? atob(file.content) : file.kind)).join(" ");
    const what = saved.at(-1) === text ? "same" : "saved";
    if (what === "saved") saved.push(text);
    return { what, files };
  };
  const resource = { id: "r1.1", name: "kea", checkpoints: paths } as unknown as ResourceRecord;
  const follower = new FileFollower(resource, 1, { save, noteWorked: async () => undefined });
  followers.push(follower);
  return { saved, follower };
}

async function untilSaved(saved: readonly string[], wanted: string): Promise<void> {
  await until(
    () => `'${wanted}' is saved, not '${saved.at(-1)}'`,
    () => saved.at(-1) === wanted,
  );
}

describe("files of a resource that is online", () => {
  test("are saved when they are written, replaced, made in a new directory or deleted", async () => {
    const top = join(directory, "etc");
    fs.mkdirSync(top);
    fs.writeFileSync(join(top, "a"), "1");
    const { saved } = follow(top);
    await untilSaved(saved, "directory 1");
    fs.writeFileSync(join(top, "a"), "2");
    await untilSaved(saved, "directory 2");
    fs.writeFileSync(join(directory, "new"), "3");
    fs.renameSync(join(directory, "new"), join(top, "a"));
    await untilSaved(saved, "directory 3");
    fs.mkdirSync(join(top, "b"));
    await untilSaved(saved, "directory 3 directory");
    fs.writeFileSync(join(top, "b/c"), "4");
    await untilSaved(saved, "directory 3 directory 4");
    fs.rmSync(join(top, "b"), { recursive: true });
    await untilSaved(saved, "directory 3");
  });

  test("a single file is followed when editors replace it, and its neighbours are not", async () => {
    const path = join(directory, "a");
    fs.writeFileSync(path, "1");
    const { saved } = follow(path);
    await untilSaved(saved, "1");
    for (const text of ["2", "3"]) {
      fs.writeFileSync(join(directory, "next"), text);
      fs.renameSync(join(directory, "next"), path);
      await untilSaved(saved, text);
    }
  });

  test("what was written last is saved at the end", async () => {
    const path = join(directory, "a");
    fs.writeFileSync(path, "1");
    const { saved, follower } = follow(path);
    await untilSaved(saved, "1");
    fs.writeFileSync(path, "last");
    await follower.finish(PATIENCE_MS);
    assert.equal(saved.at(-1), "last");
  });

  test("a file that changes all the time is saved now and then", async () => {
    const path = join(directory, "a");
    fs.writeFileSync(path, "0");
    const { saved } = follow(path);
    await untilSaved(saved, "0");
    const endMs = Date.now() + 4_000;
    for (let count = 1; Date.now() < endMs; count++) {
      fs.writeFileSync(path, String(count));
      await sleepMs(150);
    }
    assert.ok(saved.length > 1, "never");
    assert.ok(saved.length <= 5, `${saved.length} times in four seconds`);
  });
});
