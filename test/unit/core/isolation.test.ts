import assert from "node:assert/strict";
import { test } from "node:test";
import { ResiliencyKeeper } from "../../../src/consensus/node/resiliency.ts";
import * as core from "../../../src/core/index.ts";
import type { Command, InventoryItem, ViewInput } from "../../../src/model/inputs.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { VIRTUAL_MACHINE } from "../../../src/model/vms/spec.ts";
import type { MonitorOrder } from "../../../src/monitor/contract.ts";
import { checkSafety } from "../../support/safety.ts";
import { Driver } from "./driver.ts";

const PERIOD_MS = 100_000;
const PERMIT_WAIT_MS = 7_000;
const WAIT_MS = PERMIT_WAIT_MS + 1.25 * PERIOD_MS;
const setPeriod = (seconds: number): Command => ({
  verb: "cluster.set",
  properties: { ResiliencyDefaultPeriod: seconds },
});

/** The machine "vm" and the program "web" run on node2. */
function running(values: PropertyBag = {}): Driver {
  const driver = Driver.started(3, true);
  driver.do(setPeriod(PERIOD_MS / 1_000));
  driver.role("web", { preferred: ["node2", "node3"] });
  driver.do({ verb: "group.create", name: "vm", preferredOwners: ["node2", "node1"] });
  const privateProperties = {
    Uuid: "00000000-0000-0000-0000-000000000001",
    MachineType: "pc-q35-7.2",
    Disks: ["disk0 source=rbd:vms/vm slot=8", "cd source=/srv/install.iso media=cdrom slot=9"],
    ...values,
  };
  driver.do({ verb: "resource.create", name: "guest", group: "vm", type: VIRTUAL_MACHINE, privateProperties });
  driver.do({ verb: "group.online", group: "vm" });
  return driver;
}

function announced(): Driver {
  const driver = running();
  driver.do({ verb: "node.resiliency", ...driver.member(2), periods: core.wantedPeriods(driver.state, 2) });
  return driver;
}

function view(driver: Driver, up: readonly number[], remarks: Partial<ViewInput> = {}): void {
  [driver.epoch, driver.index] = [driver.epoch + 1, -1];
  driver.step({ kind: "view", members: up.map((node) => driver.member(node)), learners: [], orderer: 1, ...remarks });
}

function cut(driver: Driver): void {
  view(driver, [1, 3], { holds: [{ ...driver.member(2), leaseMs: 1_000, permitMs: PERMIT_WAIT_MS }] });
}

function coldStart(driver: Driver, remarks: Partial<ViewInput> = {}): void {
  driver.state = core.loadState(core.durableRows(driver.state));
  view(driver, [1, 3], { holdAbsentMs: 1_000, holdAbsentPermitMs: PERMIT_WAIT_MS, ...remarks });
  for (const node of [1, 3]) driver.inventory(node, []);
}

function guestOf({ state }: Driver): InventoryItem {
  const { generation } = core.describeGroup(state, "vm");
  const resource = core.describeResource(state, "guest").id;
  return { resource, generation, state: "online", effect: null, processId: 7 };
}

function staysFor(driver: Driver, ms: number): void {
  driver.wait(ms);
  driver.settle();
  checkSafety("two owners", () => assert.notEqual(driver.resourceState("guest"), "Online"));
}

function failsOverAfter(driver: Driver, ms: number): void {
  if (ms > 0) staysFor(driver, ms - 1);
  driver.wait(1);
  driver.settle();
  assert.equal(driver.groupState("vm"), "Online node1");
}

const eventTexts = (driver: Driver, code: number): string[] =>
  core.events(driver.state).flatMap((event) => (event.code === code ? [event.text] : []));

test("a virtual machine waits for permit and period, other roles for the permit, and all views show that", () => {
  const driver = announced();
  assert.match(core.explainRole(driver.state, "vm").whatWouldChangeIt.join(" "), /keeps running for 100 seconds/);
  cut(driver);
  staysFor(driver, PERMIT_WAIT_MS);
  assert.equal(driver.groupState("web"), "Online node3");
  assert.equal(driver.groupState("vm"), "StateUnknown node2");
  const [why, node] = [core.explainRole(driver.state, "vm"), core.describeNode(driver.state, "node2")];
  assert.match(why.summary, /unmonitored: node2 is isolated.*fails over in about 2 minutes/);
  assert.deepEqual([why.command, node.reason.command], Array(2).fill("muster node declare-off node2"));
  assert.equal(node.properties["StatusInformation"], 1);
  assert.deepEqual([eventTexts(driver, 1673).length, eventTexts(driver, 1681).length], [1, 1]);
  failsOverAfter(driver, WAIT_MS - PERMIT_WAIT_MS);
  assert.equal(driver.state.tables.resiliency.size, 0, "a cold start need not wait again");
});

test("ResiliencyPeriod of the role takes precedence", () => {
  const driver = running();
  driver.do({ verb: "group.set", group: "vm", properties: { ResiliencyPeriod: 5 } });
  assert.deepEqual(Object.values(core.wantedPeriods(driver.state, 2)), [5_000]);
});

test("a period that the node has not announced delays nothing", () => {
  const driver = running();
  cut(driver);
  failsOverAfter(driver, PERMIT_WAIT_MS);
});

const unchanged: Readonly<Record<string, (driver: Driver) => void>> = {
  "a lowered period": (driver) => driver.do(setPeriod(0)),
  "a cold start": (driver) => coldStart(driver),
  "a move": (driver) => driver.do({ verb: "group.move", group: "vm", node: "node1" }),
  "a hold and its release": (driver) => {
    driver.do({ verb: "cluster.hold" });
    driver.do({ verb: "cluster.release" });
  },
  "a RELEASED that leaves machines": (driver) =>
    driver.step({ kind: "released", from: driver.member(1), released: { ...driver.member(2), keepsMachines: true } }),
  "a RELEASED of an earlier incarnation": (driver) =>
    driver.step({ kind: "released", from: driver.member(1), released: { node: 2, incarnation: 0 } }),
  "an eviction": (driver) => driver.do({ verb: "node.evict", node: "node2", force: true }),
};
for (const [what, happen] of Object.entries(unchanged))
  test(`${what} does not change the wait`, () => {
    const driver = announced();
    cut(driver);
    happen(driver);
    failsOverAfter(driver, WAIT_MS);
  });

test("after a forced start a machine waits although its announcement is lost", () => {
  const driver = running();
  coldStart(driver, { forced: true, lineage: 5 });
  failsOverAfter(driver, WAIT_MS);
});

const released = (driver: Driver): unknown =>
  driver.step({ kind: "released", from: driver.member(1), released: driver.member(2) });

test("a fence agent's confirmation finishes the wait, even when it comes before the view", () => {
  const [late, early] = [announced(), announced()];
  cut(late);
  released(late);
  failsOverAfter(late, 0);
  released(early);
  view(early, [1, 3]);
  failsOverAfter(early, 0);
});

test("declare-off finishes the wait", () => {
  const driver = announced();
  cut(driver);
  staysFor(driver, PERMIT_WAIT_MS);
  driver.do({ verb: "node.declareOff", node: "node2" });
  failsOverAfter(driver, 0);
});

for (const isCold of [false, true])
  test(`a guest that returns is adopted${isCold ? " after a cold start" : ""}, however late it reports`, () => {
    const driver = announced();
    const guest = guestOf(driver);
    cut(driver);
    if (isCold) coldStart(driver);
    driver.incarnations.set(2, 2);
    view(driver, [1, 2, 3]);
    // It has a permit again.
    staysFor(driver, 2 * WAIT_MS);
    const { effects } = driver.inventory(2, [guest]);
    assert.deepEqual(
      effects.filter(({ groupName }) => groupName === "vm"),
      [],
    );
    assert.equal(driver.groupState("vm"), "Online node2");
    assert.equal(eventTexts(driver, 1680).length, 1);
  });

test("a node that returns without the guest finishes the wait, and no failure is counted", () => {
  const driver = announced();
  cut(driver);
  driver.incarnations.set(2, 2);
  view(driver, [1, 2, 3]);
  driver.inventory(2, []);
  driver.settle();
  assert.equal(driver.groupState("vm"), "Online node2");
  assert.equal(core.describeResource(driver.state, "guest").failures.count, 0);
});

test("an incarnation that comes and goes without announcing does not prolong the wait", () => {
  const driver = announced();
  cut(driver);
  staysFor(driver, 60_000);
  driver.incarnations.set(2, 2);
  view(driver, [1, 2, 3]);
  cut(driver);
  failsOverAfter(driver, WAIT_MS - 60_000);
});

test("a restart of the service drains everything but the machine, and a stop drains that too", () => {
  const [restarted, stopped] = [announced(), announced()];
  restarted.do({ verb: "node.shutdown", node: "node2", final: true, keepMachines: true });
  restarted.followVotes();
  assert.deepEqual([restarted.groupState("vm"), restarted.groupState("web")], ["Online node2", "Online node3"]);
  assert.ok(core.describeNode(restarted.state, "node2").mayStop);
  cut(restarted);
  failsOverAfter(restarted, WAIT_MS);
  stopped.command({ verb: "node.shutdown", node: "node2", final: true });
  assert.equal(core.describeGroup(stopped.state, "vm").movingTo, "node1");
});

test("why reports that the period does not apply to a virtual machine that a start would not fence", () => {
  for (const [values, why] of [
    [{ Disks: ["disk0 source=iscsi://10.0.0.9/iqn.2026-01.test:a/0 slot=8"] }, /disk 'disk0' is not an RBD image/],
    [{ StateDirectory: "/ClusterStorage/vms/vm" }, /StateDirectory/],
  ] as const) {
    const { state } = running(values);
    assert.deepEqual(core.wantedPeriods(state, 2), {});
    assert.match(core.explainRole(state, "vm").whatWouldChangeIt.join(" "), why);
  }
});

test("a node uses a longer period only when the log has it, and a shorter one before it announces that", () => {
  const driver = running();
  const steps: string[] = [];
  let commit = (): void => undefined;
  const keeper = new ResiliencyKeeper(driver.member(2), {
    state: () => driver.state,
    order: (order: MonitorOrder) => order.kind === "resiliency" && steps.push(`use ${Object.values(order.periods)}`),
    send: (command, done) => {
      if (command.verb === "node.resiliency") steps.push(`announce ${Object.values(command.periods)}`);
      commit = () => {
        driver.do(command);
        done();
      };
      return true;
    },
  });
  const permit = (): string[] => {
    keeper.permitted(5_000);
    return steps.splice(0);
  };
  assert.deepEqual([permit(), permit()], [["use ", "announce 100000"], []]);
  commit();
  assert.deepEqual(permit(), ["use 100000"]);
  driver.do(setPeriod(10));
  assert.deepEqual(permit(), ["use 10000", "announce 10000"]);
  driver.do(setPeriod(200));
  assert.deepEqual(permit(), ["use 10000"], "the shorter one may be committed at any moment");
  commit();
  assert.deepEqual(permit(), ["use 10000", "announce 200000"]);
  commit();
  driver.command({ verb: "group.move", group: "vm", node: "node1" });
  assert.deepEqual(permit(), ["use ", "announce "], "a machine that migrates has none");
});

test("a machine whose role requires fencing is waited for beyond its period, if its monitor has kept it", () => {
  const driver = announced();
  driver.do({ verb: "group.set", group: "vm", properties: { RequireFencing: 1 } });
  cut(driver);
  driver.step({ kind: "released", from: driver.member(1), released: { ...driver.member(2), keepsMachines: true } });
  staysFor(driver, 10 * WAIT_MS);
  driver.do({ verb: "node.declareOff", node: "node2" });
  assert.equal(driver.groupState("vm"), "Online node1");
});
