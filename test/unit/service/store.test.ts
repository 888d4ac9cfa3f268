import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { PROTOCOL_VERSION } from "../../../src/model/version.ts";
import {
  clusterPaths,
  createCluster,
  readCluster,
  readInitialStore,
} from "../../../src/service/directory/cluster-files.ts";
import { lastIncarnation, openStore } from "../../../src/service/directory/store.ts";

describe("the first copy of a node's database", () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-store-"));
  after(() => rmSync(directory, { recursive: true, force: true }));
  const configuration = createCluster(directory, "test", ["n1", "n2"]);

  test("has the vote its name was written down for, once", async () => {
    const first = await openStore(directory, configuration, "n1");
    assert.equal(first.store, configuration.nodes[0]!.store);
    assert.equal(readInitialStore(directory, "n1"), null, "the name is used up");
    assert.ok(
      first.durable.rows.some((row) => row.table === "nodes"),
      "it begins with the cluster's first state",
    );
    await first.database.close();
    const again = await openStore(directory, configuration, "n1");
    assert.equal(again.store, first.store);
    await again.database.close();
  });

  test("a copy that is made after the first was lost is another copy", async () => {
    rmSync(clusterPaths.database(directory, "n1"));
    for (const suffix of ["-wal", "-shm"])
      rmSync(`${clusterPaths.database(directory, "n1")}${suffix}`, { force: true });
    const second = await openStore(directory, configuration, "n1");
    assert.notEqual(second.store, configuration.nodes[0]!.store);
    await second.database.close();
  });

  test("of a later functional level is refused, with what to install", async () => {
    const later = join(directory, "later");
    const level = PROTOCOL_VERSION + 1;
    const created = createCluster(later, "test", ["n1"]);
    const { database } = await openStore(later, created, "n1");
    const rows = [{ table: "cluster", key: "-", value: JSON.stringify({ level }) }];
    await new Promise((resolve) => database.write({ replace: { upTo: 1, epoch: 1, rows } }, resolve));
    await database.close();
    await assert.rejects(openStore(later, created, "n1"), {
      code: "MUSTER_LEVEL_UNSUPPORTED",
      next: `Install a release that supports level ${level}, and start the node again.`,
    });
  });

  test("the files of a cluster come back as they were made", () => {
    assert.deepEqual(readCluster(directory), configuration);
    assert.equal(readFileSync(clusterPaths.key(directory), "utf8").length, 64);
  });
});

test("the newest life of a node is read from its own rows, and from the last view it accepted", () => {
  const rows = [
    { table: "requests", key: "1", value: JSON.stringify({ incarnation: 42, highest: 7, failures: [] }) },
    { table: "keys", key: "2", value: "{}" },
  ];
  assert.equal(lastIncarnation({ rows, metadata: {} }, 1), 42);
  assert.equal(lastIncarnation({ rows, metadata: {} }, 2), 0);
  const metadata = {
    "log.acceptedMembers": JSON.stringify([
      { node: 1, incarnation: 41 },
      { node: 2, incarnation: 50 },
    ]),
  };
  assert.equal(lastIncarnation({ rows, metadata }, 1), 42);
  assert.equal(lastIncarnation({ rows, metadata }, 2), 50);
});
