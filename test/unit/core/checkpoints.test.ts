import assert from "node:assert/strict";
import { describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { CHECKPOINTS_BYTES_MAX } from "../../../src/model/checkpoints.ts";
import type { CommandOf } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";

/** Files that follow a resource: which may, and whose word counts. */

const DIGEST = "a".repeat(64);

function create(driver: Driver, name: string, checkpoints?: readonly string[]): void {
  driver.do({
    verb: "resource.create",
    name,
    group: "lan",
    type: "Generic Application",
    privateProperties: { CommandLine: name },
    ...(checkpoints === undefined ? {} : { checkpoints }),
  });
}

function started(): Driver {
  const driver = Driver.started();
  driver.do({ verb: "group.create", name: "lan" });
  create(driver, "kea", ["/etc/kea/", "/var/lib/kea/leases"]);
  return driver;
}

const record = (
  node: number,
  generation: number,
  more: Partial<CommandOf<"checkpoint.record">> = {},
): CommandOf<"checkpoint.record"> => ({ verb: "checkpoint.record", resource: "kea", node, generation, ...more });

const saved = (bytes = 10): Partial<CommandOf<"checkpoint.record">> => ({ saved: { digest: DIGEST, files: 1, bytes } });

describe("which files follow a resource", () => {
  test("paths are set, shown, replaced and taken away like other lists", () => {
    const driver = started();
    const paths = (): readonly string[] | undefined => core.describeResource(driver.state, "kea").checkpoints?.paths;
    assert.deepEqual(paths(), ["/etc/kea", "/var/lib/kea/leases"]);
    driver.do({ verb: "resource.set", resource: "kea", properties: { Description: "x" } });
    assert.deepEqual(paths(), ["/etc/kea", "/var/lib/kea/leases"]);
    driver.do({ verb: "resource.set", resource: "kea", checkpoints: ["/etc/kea"] });
    assert.deepEqual(paths(), ["/etc/kea"]);
    driver.do({ verb: "resource.set", resource: "kea", checkpoints: [] });
    assert.equal(core.describeResource(driver.state, "kea").checkpoints, null);
  });

  test("what cannot follow is refused, and nothing is changed", () => {
    const driver = started();
    const refused: readonly (readonly [readonly unknown[], RegExp])[] = [
      [["etc/kea"], /does not begin with \//],
      [["/"], /holds more than/],
      [["/etc"], /holds more than/],
      [["/proc/1"], /nothing in \/proc/],
      [["/var/lib/muster/key"], /nothing in \/var\/lib\/muster/],
      [["/srv/../etc"], /not a plain path/],
      [["/srv//a"], /not a plain path/],
      [["/srv/a\n"], /not a plain path/],
      [["/srv/a", "/srv/a/b"], /overlap/],
      [["/etc/kea/conf.d"], /\/etc\/kea follows 'kea' already/],
      [[""], /does not begin with/],
      [[7], /checkpoints/],
    ];
    create(driver, "other");
    for (const [checkpoints, problem] of refused) {
      const command = { verb: "resource.set", resource: "other", checkpoints: checkpoints as string[] } as const;
      const { outcome } = driver.refused(command, "MUSTER_INVALID_ARGUMENT");
      assert.match(JSON.stringify(outcome!.error), problem);
    }
    assert.equal(core.describeResource(driver.state, "other").checkpoints, null);
  });

  test("neighbours whose names begin alike do not overlap", () => {
    const driver = started();
    create(driver, "other", ["/etc/kea-other"]);
    assert.deepEqual(core.describeResource(driver.state, "other").checkpoints?.paths, ["/etc/kea-other"]);
  });

  test("a role with such files runs on one node", () => {
    const driver = started();
    driver.refused({ verb: "group.set", group: "lan", instances: 2 }, "MUSTER_ONE_NODE_ONLY");
  });
});

describe("whose files count", () => {
  test("what a former owner saves after the next one took the files is too late", () => {
    const driver = started();
    driver.do(record(1, 5, saved()));
    driver.do(record(2, 6));
    driver.refused(record(1, 5, saved(99)), "MUSTER_CHECKPOINT_OUTDATED");
    const { saved: kept } = core.describeResource(driver.state, "kea").checkpoints!;
    assert.deepEqual([kept?.node, kept?.bytes], ["node1", 10]);
  });

  test("taking the files leaves them where they are until they were restored", () => {
    const driver = started();
    const holder = (): number | null =>
      driver.state.tables.checkpoints.get(driver.state.resourceIdNamed("kea")!)!.holder;
    driver.do(record(1, 5, saved()));
    driver.do(record(2, 6));
    assert.equal(holder(), 1);
    const { events } = driver.do(record(2, 6, { restored: { kept: ["/etc/kea/a.muster-1"] } }));
    assert.equal(holder(), 2);
    assert.deepEqual(
      events.map(({ code, node, next }) => [code, node, next]),
      [
        [20090, "node2", null],
        [20091, "node2", "ls -l /etc/kea/a.muster-1"],
      ],
    );
  });

  test("an unsaved checkpoint is reported until it is saved", () => {
    const driver = started();
    driver.do({ verb: "group.online", group: "lan" });
    const broken = (): string[] =>
      core
        .brokenThings(driver.state, core.describeNodes(driver.state), core.describeRoles(driver.state))
        .map(({ text, command }) => `${text} ${command}`);
    const first = driver.do(record(1, 5, { problem: "They are too large." }));
    assert.equal(first.events.length, 1);
    assert.equal(driver.do(record(1, 5, { problem: "They are too large." })).events.length, 0);
    assert.deepEqual(broken(), ["The files of 'kea' are not saved: They are too large. muster resource show kea"]);
    assert.match(core.explainResource(driver.state, "kea").facts.join("\n"), /not saved: They are too large/);
    driver.do(record(1, 5, saved()));
    assert.deepEqual(broken(), []);
    assert.match(core.explainResource(driver.state, "kea").facts.join("\n"), /node1 saved them last/);
  });

  test("nodes keep a bounded amount", () => {
    const driver = started();
    create(driver, "other", ["/srv/other"]);
    driver.do(record(1, 5, saved(CHECKPOINTS_BYTES_MAX - 5)));
    driver.refused(record(1, 5, { ...saved(), resource: "other" }), "MUSTER_LIMIT");
    // Its own former size does not count.
    driver.do(record(1, 5, saved(CHECKPOINTS_BYTES_MAX)));
  });

  test("nothing is left of a resource that was deleted, alone or with its role, or that no longer has files", () => {
    const variants = [
      { verb: "resource.delete", resource: "kea" },
      { verb: "group.delete", group: "lan" },
      { verb: "resource.set", resource: "kea", checkpoints: [] },
    ] as const;
    for (const command of variants) {
      const driver = started();
      driver.do(record(1, 5, saved()));
      assert.equal(driver.state.tables.checkpoints.size, 1);
      driver.do(command);
      assert.equal(driver.state.tables.checkpoints.size, 0, command.verb);
      driver.refused(
        record(1, 5, saved()),
        command.verb === "resource.set" ? "MUSTER_INVALID_ARGUMENT" : "MUSTER_RESOURCE_NOT_FOUND",
      );
    }
  });

  test("the database of a release without them is read", () => {
    const rows = core.durableRows(started().state).filter(({ table }) => table !== "checkpoints");
    const loaded = core.loadState(rows);
    assert.equal(loaded.tables.checkpoints.size, 0);
  });
});
