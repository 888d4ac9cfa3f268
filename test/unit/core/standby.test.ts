import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { generatedAhead } from "../../../src/core/sites/role-ahead.ts";
import { diskSizesAhead } from "../../../src/core/standby/disk-sizes.ts";
import type { Peer, Turn } from "../../../src/model/standby/pairing.ts";
import { Driver } from "./driver.ts";
import { Cluster } from "./guests.ts";
import { Replicated } from "./replicated.ts";

/** One site of a pairing, with the turns that its link would cause. */

const PEER: Peer = {
  clusterId: "far",
  name: "far",
  authority: "a",
  apiPort: 1,
  nodes: [{ name: "far1", addresses: ["192.0.2.1"], sources: ["192.0.2.1"] }],
  side: "standby",
  term: 0,
  sinceWallMs: 0,
  link: 0,
};
const SWITCHOVER: readonly Turn[] = [
  { kind: "yield", term: 0, attempt: 1 },
  { kind: "handOver", attempt: 1 },
];
const HANDED_BACK: Turn = { kind: "hear", side: "standby", term: 2 };

function pair(site: Driver, side: "active" | "standby" = "active"): void {
  const peer: Peer = { ...PEER, side: side === "active" ? "standby" : "active" };
  site.do({ verb: "backuptarget.create", name: "nas", repository: "/nas", password: "x", verifyDays: 0 });
  site.do({ verb: "standby.open", id: "p", side, secret: "s", change: { target: "nas", peer } });
}

const turn = (site: Driver, one: Turn) => site.do({ verb: "standby.turn", turn: one });

function restartAll(site: Driver): void {
  site.state = core.loadState(core.durableRows(site.state));
  site.orders.length = 0;
  for (const node of site.up) site.incarnations.set(node, site.incarnations.get(node)! + 1);
  site.view();
  site.settle();
  site.wait(120_000);
}

function online({ state }: Driver): string[] {
  return core.describeResources(state).flatMap(({ name, state: now }) => (now === "Online" ? name : []));
}

test("instances and guests stay stopped through a restart of all nodes, and all return with their site", () => {
  for (const restartsAfter of [0, 1, 2]) {
    const site = new Cluster();
    site.addVm("guest");
    site.role("web");
    site.role("stopped", { online: false });
    site.do({ verb: "group.set", group: "web", instances: "all", startsAfter: ["guest"] });
    site.wait(120_000);
    const before = online(site);
    assert.equal(before.length, 4);
    pair(site);
    for (const [at, one] of SWITCHOVER.entries()) {
      turn(site, one);
      if (at === restartsAfter) restartAll(site);
      if (at === restartsAfter && one.kind === "yield") turn(site, one);
      assert.deepEqual([online(site), core.whyStillServing(site.state)], [[], null]);
    }
    turn(site, HANDED_BACK);
    site.wait(120_000);
    assert.deepEqual(online(site), before);
  }
});

test("a replicated database gives up its primary and its readers, and has both after a second switchover", () => {
  const site = Replicated.running(3, 3, { readAddress: "10.0.0.71" });
  for (const { name } of core.siteRoles(site.state)) site.do({ verb: "group.online", group: name });
  const before = online(site);
  pair(site);
  turn(site, SWITCHOVER[0]!);
  assert.deepEqual(online(site), []);
  turn(site, SWITCHOVER[1]!);
  assert.match(online(site).join(), /^(orders database[^,]*,?){3}$/);
  turn(site, HANDED_BACK);
  site.do({ verb: "standby.choose", group: "orders", node: "node2" });
  site.wait(120_000);
  assert.deepEqual([online(site), site.primary], [before, "node2"]);
});

for (const held of ["cluster", "role"])
  test(`a site whose ${held} is on hold stops after a promotion, or does not claim that it has`, () => {
    const site = Driver.started();
    site.role("web");
    pair(site);
    site.do(
      held === "role" ? { verb: "group.set", group: "web", properties: { OnHold: 1 } } : { verb: "cluster.hold" },
    );
    turn(site, { kind: "hear", side: "active", term: 1 });
    site.wait(600_000);
    if (online(site).length > 0)
      assert.doesNotMatch(core.describeStandby(site.state, site.now).text, /stops its roles/);
  });

test("a promoted site waits after a restart, because the other may have rejoined and been promoted unheard", () => {
  const [first, second] = [Driver.started(), Driver.started()];
  pair(first);
  pair(second, "standby");
  turn(second, { kind: "promote", term: 0 });
  for (const site of [first, second]) site.role("web");
  // The link stays down, and only the repository has the promotions.
  turn(first, { kind: "hear", side: "active", term: 1 });
  const isPromoted = (["rejoin", "promote"] as const).every(
    (kind) => first.command({ verb: "standby.turn", turn: { kind, term: 1 } }).outcome!.error === null,
  );
  first.settle();
  restartAll(second);
  assert.ok(!isPromoted || online(second).length === 0, `both serve: ${online(first)} and ${online(second)}`);
});

test("a standby's pool gives a disk the size of the other pool's, but not that of a large device with few data", () => {
  const GIB = 1024 ** 3;
  const sizeFor = (DiskDriver: string, sizeBytes: number): number => {
    const document = { resources: { data: { type: "Physical Disk", properties: { DiskDriver } } } };
    const parts = [{ kind: "files", resource: "data", name: "data", sizeBytes }] as const;
    return diskSizesAhead({ role: { document, diskBytes: { data: 100 * GIB } }, parts }).get("data")! / GIB;
  };
  assert.deepEqual(
    [sizeFor("drbd", GIB), sizeFor("plain", 0), sizeFor("plain", GIB), sizeFor("scsi", 60 * GIB)],
    [100, 0, 4, 100],
  );
});

test("a standby takes over a new key, and drops a certificate that the active site no longer has", () => {
  const roleWith = (properties: Record<string, string>) => ({
    resources: { db: { type: "PostgreSQL Server", properties } },
  });
  const saved = roleWith({ Credential: "new", UpgradedFrom: "15" });
  assert.deepEqual(generatedAhead(saved, roleWith({ Credential: "old", Certificate: "own" })), [
    ["db", { Credential: "new", Certificate: "" }],
  ]);
  assert.deepEqual(generatedAhead(saved, saved), []);
});

test("a file server at the standby joins the domain that it has joined at the active site since the pairing", () => {
  const roleWith = (properties: Record<string, string>) => ({
    resources: { smb: { type: "File Server", properties } },
  });
  const joined = { Domain: "corp.example", DomainWorkgroup: "CORP", DomainJoin: "first" };
  assert.deepEqual(generatedAhead(roleWith(joined), roleWith({})), [["smb", joined]]);
});
