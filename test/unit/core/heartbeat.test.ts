import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { Weights } from "../../../src/model/votes.ts";
import { Driver } from "./driver.ts";

/** Windows' heartbeat properties, as the core has the numbered weights follow them. */

const PROFILE_MS = 500;
const cutOf = (tokenMs: number) => ({ survivedMs: tokenMs, endedMs: 2 * tokenMs });
/** Nodes of two subnets that are joined by a router. */
const ACROSS = ["10.0.1.1/24", "10.0.2.2/24"];

function started(
  addresses: readonly string[],
  reports: readonly number[] = addresses.map((_, position) => position + 1),
): Driver {
  const driver = new Driver(addresses.length);
  driver.state = core.createState({
    clusterId: "test",
    clusterName: "test",
    nodes: addresses.map((text, position) => ({
      id: position + 1,
      name: `node${position + 1}`,
      addresses: [text.split("/")[0]!],
    })),
  });
  driver.view();
  for (const node of reports)
    driver.do({
      verb: "network.discover",
      node: `node${node}`,
      interfaces: [
        {
          adapter: "eth0",
          hardwareAddress: `02:00:00:00:00:0${node}`,
          addresses: [addresses[node - 1]!],
          defaultGateway: false,
        },
      ],
    });
  return driver;
}

/** The next weights: an entry of the log. */
function follow(driver: Driver): Weights | null {
  const weights = core.wantedRecord(driver.state, core.knownWeights(driver.state), PROFILE_MS);
  if (weights !== null) driver.step({ kind: "weights", weights });
  return weights;
}

function followVotes(driver: Driver): void {
  while (follow(driver) !== null) continue;
}

function set(driver: Driver, properties: PropertyBag): void {
  driver.do({ verb: "cluster.set", properties });
}

test("a pair that was changed brings another token, with the former one; the votes stay", () => {
  const driver = Driver.started(3);
  followVotes(driver);
  const before = core.knownWeights(driver.state);
  assert.deepEqual([before.tokenMs, before.formerTokenMs], [undefined, undefined]);
  set(driver, { SameSubnetThreshold: 20 });
  const weights = follow(driver);
  assert.deepEqual(weights, {
    ...before,
    version: before.version + 1,
    tokenMs: 9_090,
    formerTokenMs: PROFILE_MS,
    hasLongPermit: true,
  });
  assert.match(core.events(driver.state).at(-1)!.text, /DetectionTime is 20 s: .* up to 9.09 s. It was 1.1 s before/);
  // The next change waits until no node uses the former token; a change of the votes does not, and takes both over.
  set(driver, { SameSubnetThreshold: 10 });
  assert.equal(follow(driver), null);
  driver.down(3);
  const voted = follow(driver);
  assert.deepEqual([voted?.tokenMs, voted?.formerTokenMs], [9_090, PROFILE_MS]);
  followVotes(driver);
  const { formerTokenMs: _former, ...settled } = core.knownWeights(driver.state);
  driver.step({ kind: "weights", weights: { ...settled, version: settled.version + 1 } });
  const back = follow(driver);
  assert.deepEqual([back?.tokenMs, back?.formerTokenMs], [PROFILE_MS, 9_090], "both at their defaults are the profile");
});

test("votes and token may change together", () => {
  const driver = Driver.started(3);
  followVotes(driver);
  set(driver, { SameSubnetThreshold: 5 });
  driver.down(3);
  const weights = follow(driver);
  assert.equal(weights?.tokenMs, 2_272);
  assert.notDeepEqual(weights?.votes, core.wantedWeights(driver.state, { ...weights!, votes: [] })?.votes);
});

test("the embedded engine has no token", () => {
  const driver = Driver.started(3);
  followVotes(driver);
  set(driver, { SameSubnetThreshold: 5 });
  assert.equal(core.wantedRecord(driver.state, core.knownWeights(driver.state), null), null);
  assert.equal(core.describeHeartbeat(driver.state, null, cutOf), null);
});

test("the other pair counts where nodes are in different subnets", () => {
  const cases: readonly (readonly [string, Driver, boolean])[] = [
    ["one subnet", started(["10.0.1.1/24", "10.0.1.2/24"]), false],
    ["two subnets", started(ACROSS), true],
    ["one of the two subnets is not known yet", started(ACROSS, [1]), false],
    ["three nodes, one of them elsewhere", started(["10.0.1.1/24", "10.0.1.2/24", "10.0.2.3/24"]), true],
  ];
  for (const [what, driver, spans] of cases) {
    set(driver, { CrossSubnetThreshold: 40 });
    const heartbeat = core.describeHeartbeat(driver.state, PROFILE_MS, cutOf);
    assert.deepEqual([heartbeat?.spansSubnets, heartbeat?.tokenMs], [spans, spans ? 18_181 : PROFILE_MS], what);
    followVotes(driver);
    assert.equal(core.knownWeights(driver.state).tokenMs, spans ? 18_181 : undefined, what);
  }
});

test("between sites the properties for sites count, and those for subnets only within one", () => {
  const driver = started(["10.0.1.1/24", "10.0.2.2/24"]);
  set(driver, { CrossSubnetThreshold: 40, CrossSiteDelay: 2_000, CrossSiteThreshold: 30 });
  const seen = (): unknown[] => {
    const heartbeat = core.describeHeartbeat(driver.state, PROFILE_MS, cutOf);
    return [heartbeat?.spansSubnets, heartbeat?.spansSites, heartbeat?.tokenMs];
  };
  assert.deepEqual(seen(), [true, false, 18_181]);
  for (const [node, site] of [
    ["node1", "west"],
    ["node2", "east"],
  ] as const) {
    driver.do({ verb: "faultdomain.create", name: site, type: "Site" });
    driver.do({ verb: "node.set", node, faultDomain: site });
  }
  assert.deepEqual(seen(), [false, true, 27_272]);
  driver.do({ verb: "node.set", node: "node2", faultDomain: "west" });
  assert.deepEqual(seen(), [true, false, 18_181], "one site, two subnets");
  followVotes(driver);
  assert.equal(core.knownWeights(driver.state).tokenMs, 18_181);
});

test("the consequences of properties are reported before they are set, with the bounds", () => {
  const driver = started(ACROSS);
  const inForce = { tokenMs: PROFILE_MS, detectionMs: 1_210, cut: cutOf(PROFILE_MS) };
  assert.deepEqual(
    core.describeHeartbeat(driver.state, PROFILE_MS, cutOf, { CrossSubnetDelay: 4_000, CrossSubnetThreshold: 120 }),
    {
      tokenMs: 60_000,
      detectionMs: 132_110,
      boundedFromMs: 218_181,
      spansSubnets: true,
      spansSites: false,
      cut: cutOf(60_000),
      inForce,
    },
  );
  assert.deepEqual(core.describeHeartbeat(driver.state, PROFILE_MS, cutOf), {
    ...inForce,
    boundedFromMs: null,
    spansSubnets: true,
    spansSites: false,
    inForce,
  });
  driver.refused({ verb: "cluster.set", properties: { SameSubnetDelay: 249 } }, "MUSTER_PROPERTY_RANGE");
  assert.equal(driver.lastOutcome?.error?.field, "SameSubnetDelay");
});

test("DetectionTime sets the token, and shows the value in force", () => {
  const driver = Driver.started(3);
  const shown = (): unknown => core.describeCluster(driver.state).properties["DetectionTime"];
  driver.state.failoverWaits = {
    tokenMs: PROFILE_MS,
    detectionMs: 0,
    leaseMs: 0,
    freezeMs: 0,
    physicalFreezeMs: 0,
    permitMs: 0,
  };
  followVotes(driver);
  set(driver, { DetectionTime: 3_001 });
  assert.equal(shown(), 1_100, "the profile is still in force");
  assert.equal(follow(driver)?.tokenMs, 1_364);
  assert.equal(shown(), 3_001);
});

test("of DetectionTime and Windows' properties, the one that was set last counts", () => {
  const driver = Driver.started(3);
  const wanted = (): number => core.describeHeartbeat(driver.state, PROFILE_MS, cutOf)!.tokenMs;
  set(driver, { SameSubnetThreshold: 20 });
  set(driver, { DetectionTime: 5_500 });
  assert.equal(wanted(), 2_500);
  assert.equal(core.describeCluster(driver.state).properties["SameSubnetThreshold"], 10);
  assert.equal(core.describeHeartbeat(driver.state, PROFILE_MS, cutOf, { SameSubnetThreshold: 3 })!.tokenMs, 1_363);
  set(driver, { SameSubnetThreshold: 3 });
  assert.equal(wanted(), 1_363);
  assert.throws(() => set(driver, { DetectionTime: 5_500, SameSubnetDelay: 250 }), /SameSubnetDelay/);
  set(driver, { DetectionTime: 5_500 });
  set(driver, { DetectionTime: 0 });
  assert.equal(wanted(), PROFILE_MS);
});

test("a cluster with a slow profile gets the long permit, once", () => {
  const driver = Driver.started(3);
  followVotes(driver);
  const before = core.knownWeights(driver.state);
  const weights = core.wantedRecord(driver.state, before, 2_500)!;
  assert.deepEqual(weights, { ...before, version: before.version + 1, tokenMs: 2_500, hasLongPermit: true });
  driver.step({ kind: "weights", weights });
  assert.equal(core.wantedRecord(driver.state, weights, 2_500), null);
  driver.down(3);
  assert.equal(core.wantedRecord(driver.state, weights, 2_500)?.hasLongPermit, true);
});
