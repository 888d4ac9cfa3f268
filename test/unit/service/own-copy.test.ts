import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createSqliteDatabase } from "../../../src/consensus/database/sqlite.ts";
import { encodeEntry } from "../../../src/consensus/log/codec.ts";
import { ACCEPTED_MEMBERS_KEY } from "../../../src/consensus/node/recovery.ts";
import { dataNotes } from "../../../src/host/forced-start.ts";
import { clusterPaths } from "../../../src/service/directory/cluster-files.ts";
import { readOwnCopy } from "../../../src/service/directory/own-copy.ts";

/** What a forced start reports about its data in advance. */

const DAY_MS = 86_400_000;
const CHANGED_MS = Date.UTC(2026, 4, 4, 2, 13);

test("a copy shows when it was last changed and which nodes were present, and stays as it is", async () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-own-copy-"));
  try {
    assert.equal(readOwnCopy(directory, "n2"), null);
    const path = clusterPaths.database(directory, "n2");
    mkdirSync(join(path, ".."), { recursive: true });
    const database = createSqliteDatabase({ path });
    await database.open();
    const rows = [1, 2, 3].map((id) => ({
      table: "nodes",
      key: String(id),
      value: JSON.stringify({ name: `n${id}` }),
    }));
    const write = (one: Parameters<typeof database.write>[0]): Promise<void> =>
      new Promise((resolve, reject) => {
        database.write(one, (error) => (error === null ? resolve() : reject(error)));
      });
    await write({ replace: { upTo: 0, epoch: 0, rows } });
    await write({
      accepted: 7,
      append: [
        encodeEntry({
          epoch: 7,
          index: 1,
          sequence: 1,
          clusterTimeMs: 5,
          wallTimeMs: CHANGED_MS,
          origin: null,
          body: { type: "input", payload: "{}" },
        }),
      ],
      metadata: { [ACCEPTED_MEMBERS_KEY]: JSON.stringify([1, 2].map((node) => ({ node, incarnation: 4 }))) },
    });
    await database.close();
    const files = (): unknown =>
      readdirSync(join(path, "..")).map((name) => [name, readFileSync(join(path, "..", name))]);
    const before = files();
    assert.deepEqual(readOwnCopy(directory, "n2"), { version: [7, 1], changedMs: CHANGED_MS, lastWith: ["n1"] });
    assert.deepEqual(files(), before);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

test("the description of the data: its age, and which node had newer data, if known", () => {
  const own = { version: [7, 1], changedMs: CHANGED_MS, lastWith: ["n1"] } as const;
  const notes = (lastWith: readonly string[], ...answering: { node: string; isNewer: boolean }[]): string =>
    dataNotes("n2", { own: { ...own, lastWith }, answering }, CHANGED_MS + 3 * DAY_MS).join("\n");
  assert.match(
    notes([]),
    /^The newest change in the data of n2 was made 3 days ago \(2026-05-04 02:13:00 UTC\)\.\nn2 was the last/,
  );
  assert.match(
    notes(["n1"]),
    /n1 was in it too\. If it continued without n2, it has newer data, and what is newer would be lost\./,
  );
  assert.match(notes(["n1", "n3"]), /n1, n3 were in it too\. If one of them continued/);
  assert.match(notes([], { node: "n3", isNewer: true }), /n3 is not down: it answers, and has newer data/);
  assert.match(notes([], { node: "n3", isNewer: false }), /n3 is not down: it answers\. Start/);
  assert.match(dataNotes("n2", { own: null, answering: [] }, 0).join(), /has no data, or it cannot be read/);
});
