import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeEntries } from "../../../src/core/documents/entries.ts";
import * as core from "../../../src/core/index.ts";
import type { FormerData } from "../../../src/model/backups/former-data.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { POSTGRESQL_SERVER, postgresqlProperties } from "../../../src/model/replicas/postgresql.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { Replicated } from "./replicated.ts";

function requested(): { cluster: Replicated; id: number } {
  const cluster = Replicated.running(3, 3, { values: { Version: 15 } });
  cluster.do({ verb: "replica.upgrade", group: "orders", version: 17, programs: "" });
  return { cluster, id: cluster.set.ledger.upgrade!.id };
}

function versions({ state: { tables } }: Replicated): unknown[] {
  const servers = tables.resources.keys().map((id) => tables.resources.get(id)!);
  return servers.filter(({ type }) => type === POSTGRESQL_SERVER).map((one) => one.privateProperties["Version"]);
}

const refusal = (cluster: Replicated, command: Command): string =>
  cluster.command(command).outcome!.error?.message ?? "";

test("the commit of an upgrade strikes the other copies, and restarts every member with the new version", () => {
  const { cluster, id } = requested();
  cluster.done.length = 0;
  assert.equal(cluster.record(1, { kind: "commitUpgrade", id, copy: "node1:new" }), null);
  assert.deepEqual([cluster.complete, versions(cluster)], [["node1"], [17, 17, 17]]);
  assert.match(
    refusal(cluster, { verb: "replica.upgrade", group: "orders", version: 18, programs: "" }),
    /not finished/,
  );
  cluster.reports(1, { copy: "node1:new" });
  assert.equal(cluster.primary, "node1");
  for (const node of ["node1", "node2", "node3"]) assert.ok(cluster.done.includes(`${node} online member`), node);
  assert.deepEqual(
    cluster.done.filter((line) => line.endsWith("online primary")),
    ["node1 online primary"],
  );
  assert.equal(core.describeRole(cluster.state, "orders").restartPending, undefined);
});

test("a restore from before an upgrade cannot be undone after it", () => {
  const { cluster, id } = requested();
  const place = { directory: "/srv/orders/data", programs: "/usr/lib/postgresql/15/bin", user: "postgres" };
  const former: FormerData = {
    id: "a",
    role: cluster.set.role.id,
    roleId: "1",
    roleName: "orders",
    operation: 1,
    node: "node1",
    mounts: {},
    phase: "kept",
    sinceWallMs: 0,
    hardware: [],
    replacements: [{ kind: "database", server: "postgresql", ...place, part: 0, log: 1, isCopy: false }],
  };
  assert.equal(core.replacementsNow(cluster.state, former).length, 1);
  cluster.record(1, { kind: "commitUpgrade", id, copy: "node1:new" });
  assert.throws(() => core.replacementsNow(cluster.state, former), /they need the programs in \S+\/15\/bin/);
});

test("a backup of the configuration from before an upgrade leaves the programs of the new version", () => {
  const now = { Version: 17, UpgradedFrom: 15, Programs: "/opt/17/bin" };
  const restored = (Version: number) =>
    mergeEntries(postgresqlProperties, now, { Version, Programs: "/opt/bin" }, { deletes: false, isBackup: true });
  assert.equal(restored(15).properties["Programs"], "/opt/17/bin");
  assert.equal(restored(17).properties["Programs"], "/opt/bin");
});

test("such a backup also leaves the commands of a database on a disk, but not those of another program", () => {
  const table = builtInResourceTypes.find(({ name }) => name === "Generic Application")!.privateProperties;
  const valuesOf = (version: number, DataDirectory: string) => ({
    DataDirectory,
    CommandLine: `/opt/${version}/bin/postgres`,
    HealthCheckCommand: `/opt/${version}/bin/pg_isready`,
  });
  const restored = (DatabaseServer: string, directory: string) => {
    const now = { ...valuesOf(17, "/srv/db-17"), DatabaseServer };
    const saved = { ...valuesOf(15, directory), DatabaseServer };
    const { properties } = mergeEntries(table, now, saved, { deletes: false, isBackup: true });
    return [properties["CommandLine"], properties["HealthCheckCommand"]];
  };
  const older = ["/opt/15/bin/postgres", "/opt/15/bin/pg_isready"];
  assert.deepEqual(restored("postgresql", "/srv/db"), ["/opt/17/bin/postgres", "/opt/17/bin/pg_isready"]);
  assert.deepEqual(restored("postgresql", "/srv/db-17"), older);
  assert.deepEqual(restored("mariadb", "/srv/db"), older);
});

test("the primary is promoted again when all members restart for a new port", () => {
  const cluster = Replicated.running(3);
  cluster.do({ verb: "resource.set", resource: "orders database", privateProperties: { Port: 5_433 } });
  cluster.done.length = 0;
  cluster.do({ verb: "group.restart", group: "orders" });
  assert.equal(cluster.done.filter((line) => line.endsWith("online primary")).length, 1);
  assert.notEqual(cluster.primary, null);
});

test("a failover aborts an upgrade, and a late commit is refused", () => {
  const { cluster, id } = requested();
  cluster.powerOff(1);
  assert.equal(cluster.set.ledger.upgrade!.phase, "aborted");
  assert.match(cluster.record(1, { kind: "commitUpgrade", id, copy: "node1:new" })!, /that upgrade is over/);
  assert.deepEqual(versions(cluster), [15, 15, 15]);
});

test("an upgrade needs a higher version, and no other one under way", () => {
  const { cluster } = requested();
  const upgrade = { verb: "replica.upgrade", group: "orders", programs: "" } as const;
  assert.match(refusal(cluster, { ...upgrade, version: 15 }), /must be above/);
  assert.match(refusal(cluster, { ...upgrade, version: 18 }), /being upgraded already/);
});

test("a planned move needs consent if it would lose a replication slot", () => {
  const cluster = Replicated.running(3);
  const move = (node: string) => ({ verb: "group.move", group: "orders", node }) as const;
  cluster.reports(1, { slots: ["feed"] });
  cluster.reports(2, { slots: ["feed"] });
  assert.match(refusal(cluster, move("node3")), /node3 has no copy of the replication slot 'feed'/);
  assert.match(refusal(cluster, { verb: "group.restart", group: "orders" }), /switches over, but node3/);
  cluster.do({ verb: "node.pause", node: "node1", drain: true });
  assert.equal(cluster.primary, "node1");
  cluster.do(move("node2"));
  cluster.reports(2, { localSlots: ["barman"] });
  assert.match(refusal(cluster, move("node3")), /'barman' cannot follow/);
  cluster.do({ ...move("node3"), loseSlots: true });
  assert.equal(cluster.primary, "node3");
});
