import assert from "node:assert/strict";
import { test } from "node:test";
import { unkeptDirectories } from "../../../src/drivers/containers/unkept-data.ts";
import { readNodeData, writeNodeData } from "../../../src/model/containers/node-data.ts";
import { MEMO_LENGTH_MAX } from "../../../src/model/objects.ts";

const foundIn = (files: Readonly<Record<string, number>>, disposable: readonly string[] = []): string[] =>
  unkeptDirectories(
    Object.entries(files).map(([path, bytes]) => ({ path, bytes })),
    disposable,
  ).sort();

test("each place with data is found, also if its files are small", () => {
  const files = { "/data/a.json": 1, "/var/lib/shop/rows": 1, "/app/shop.db": 1, "/root.db": 1, "/opt/a/b": 2 ** 21 };
  assert.deepEqual(foundIn(files), ["/", "/app", "/data", "/opt/a", "/var/lib/shop"]);
  assert.deepEqual(foundIn(files, ["/var", "/app"]), ["/", "/data", "/opt/a"]);
  assert.deepEqual(foundIn(files, ["/"]), []);
});

test("caches, logs and small settings are no data", () => {
  const files = { "/var/cache/a/data/b": 2 ** 30, "/var/log/a": 2 ** 30, "/var/lib/dpkg/status": 9, "/etc/a.conf": 9 };
  assert.deepEqual(foundIn(files), []);
});

test("the place of a container's data fits into a memo, whatever their path is", () => {
  const data = { id: "0123456789abcdef", version: 123_456, node: 64, nodeName: `a ${"n".repeat(62)}`, isStopped: true };
  for (const path of ["/a b", `/${"a".repeat(79)}`, `/${"a".repeat(300)}`]) {
    const memo = writeNodeData(data, [path]);
    assert.ok(memo.length <= MEMO_LENGTH_MAX);
    assert.deepEqual(readNodeData(memo), { ...data, path: path.length > 80 ? "/" : path });
  }
});

test("data are found below /usr/share, where Elasticsearch has them without a volume", () => {
  const data = "/usr/share/elasticsearch/data";
  assert.deepEqual(foundIn({ [`${data}/node.lock`]: 0, [`${data}/indices/a/0/index/_0.cfs`]: 2 ** 20 }), [data]);
  assert.deepEqual(unkeptDirectories([{ path: "/usr/share/app/a", bytes: 1, isDeclared: true }], []), [
    "/usr/share/app",
  ]);
  assert.deepEqual(foundIn({ "/usr/share/fonts/a": 2 ** 30, "/usr/lib/python3/site-packages/a/data/b": 2 ** 30 }), []);
});

test("a database counts among logs, caches and temporary files, and so does a log that is the data", () => {
  for (const [path, directory] of [
    ["/tmp/shop.sqlite3", "/tmp"],
    ["/app/cache/dump.rdb", "/app/cache"],
    [`/tmp/kafka-logs/orders-0/${"0".repeat(20)}.log`, "/tmp/kafka-logs/orders-0"],
    ["/tmp/zookeeper/version-2/log.1a", "/tmp/zookeeper/version-2"],
    ["/var/log/mysql/mysql-bin.000001", "/var/log/mysql"],
    [`/var/log/pg/${"0".repeat(23)}1`, "/var/log/pg"],
    ["/app/log/wal/00000000", "/app/log/wal"],
    ["/app/state/000003.log", "/app/state"],
    ["/opt/mq/kahadb/db-1.log", "/opt/mq/kahadb"],
  ] as const)
    assert.deepEqual(foundIn({ [path]: 1, "/var/log/messages": 2 ** 30 }), [directory], path);
  const rest = ["/var/cache/man/index.db", "/var/lib/rpm/rpmdb.sqlite", "/var/log/20270108.log", "/app/db.log"];
  assert.deepEqual(foundIn(Object.fromEntries(rest.map((path) => [path, 2 ** 30]))), []);
  assert.deepEqual(foundIn({ "/tmp/shop.db": 1 }, ["/tmp"]), []);
});

test("in a volume that the image declares, a file counts whatever its name", () => {
  for (const path of ["/data/events.log", "/data/logs/events"])
    assert.equal(unkeptDirectories([{ path, bytes: 1, isDeclared: true }], []).length, 1, path);
  assert.deepEqual(unkeptDirectories([{ path: "/tmp/a", bytes: 1, isDeclared: true }], ["/tmp"]), []);
});
