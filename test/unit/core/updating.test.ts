import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { nextScheduledWallMs } from "../../../src/drivers/updates/schedule.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { readPlugins, UPDATE_RUNS_KEPT, UPDATE_TURN_PHASES } from "../../../src/model/updates/records.ts";
import { Updating } from "./updating.ts";

const turn = (node: number): string[] => ["download", "install", "reboot"].map((what) => `node${node} ${what}`);
const owners = ({ driver }: Updating): string[] => core.describeGroups(driver.state).map((role) => role.ownerNode!);
const count = ({ driver }: Updating, name: keyof typeof EventCatalogue): number =>
  core.events(driver.state).filter(({ code }) => code === EventCatalogue[name].code).length;
const HOME = ["node1", "node2", "node3"];

test("a run updates one node after the other, the one with the fewest roles first, and brings the roles back", () => {
  const cluster = new Updating();
  cluster.driver.role("more", { preferred: ["node1"] });
  const run = cluster.start({ PreUpdateScript: "/pre", PostUpdateScript: "/post" }).finish();
  assert.deepEqual([run.status, run.result], ["succeeded", "Updated: node1, node2, node3."]);
  const steps = ["download", "/pre", "install", "reboot", "/post"];
  assert.deepEqual(
    cluster.done,
    [2, 3, 1].flatMap((node) => steps.map((what) => `node${node} ${what}`)),
  );
  assert.deepEqual([owners(cluster), cluster.paused], [["node1", ...HOME], []]);
  assert.deepEqual([cluster.node(1).installedCount, cluster.node(1).restarted], [1, "reboot"]);
  assert.equal(cluster.start().finish().result, "Up to date: node1, node2, node3.");
  assert.equal(count(cluster, "NodePaused"), 3);
});

test("NodeOrder and SiteAwareUpdatingOrder decide the order, and FailbackMode whether roles return", () => {
  const cluster = new Updating();
  cluster.driver.do({ verb: "faultdomain.create", name: "west", type: "Site" });
  cluster.driver.do({ verb: "node.set", node: "node2", faultDomain: "west" });
  cluster.start({ NodeOrder: ["NODE3"], SiteAwareUpdatingOrder: ["west"], FailbackMode: 0 }).finish();
  assert.deepEqual(cluster.done, [3, 2, 1].flatMap(turn));
  assert.ok(!owners(cluster).includes("node1"));
});

test("a preview shows what would be installed, where roles would be and what blocks them, and changes nothing", () => {
  const cluster = new Updating();
  cluster.driver.role("pinned", { possible: ["node3"] });
  cluster.pending.delete(2);
  assert.equal(cluster.start({}, "update.scan").finish().status, "succeeded");
  assert.deepEqual(cluster.phases, ["Scanned", "UpToDate", "Scanned"]);
  assert.deepEqual(cluster.node(1).places, [{ role: "role1", node: "node2" }]);
  assert.equal(cluster.node(1).restarts.reboot, "a newer kernel is installed");
  assert.match(cluster.node(3).note, /role 'pinned' cannot leave node3/);
  assert.deepEqual([cluster.done, count(cluster, "NodePaused")], [[], 0]);
});

test("an error of the scan is found before any role moves, and is never 'up to date'", () => {
  const cluster = new Updating();
  cluster.onTask = () => ({ error: "The repository does not answer.", count: 0 });
  assert.equal(cluster.start().finish().status, "failed");
  assert.deepEqual([cluster.phases, count(cluster, "NodePaused")], [["Failed", "Failed", "Failed"], 0]);
});

for (const phase of UPDATE_TURN_PHASES.filter((one) => one !== "Interrupted"))
  for (const [lost, who] of [
    [1, "the orderer"],
    [2, "the node that has its turn"],
  ] as const)
    test(`${who} is lost in the phase ${phase}: the run finishes cleanly, and the next one completes it`, () => {
      const cluster = Object.assign(new Updating(), { cephProblem: null });
      cluster.start({ NodeOrder: ["node2"] }).untilPhase(2, phase);
      cluster.powerOff(lost);
      assert.equal(cluster.finish().status, "failed");
      assert.deepEqual(cluster.paused, []);
      assert.ok(
        cluster.done.every((line) => line.startsWith("node2") || line.endsWith("clear osd.2")),
        "another node was taken",
      );
      assert.deepEqual([...cluster.noout], []);
      cluster.powerOn(lost);
      assert.equal(cluster.start().finish().status, "succeeded");
      assert.deepEqual([cluster.pending.size, cluster.unbooted.size, cluster.paused], [0, 0, []]);
    });

test("a node that loses its power while it installs continues when it is back", () => {
  const cluster = new Updating();
  cluster.onTask = (_node, { kind }) => (kind === "install" ? "hang" : undefined);
  cluster.start().until(() => cluster.done.includes("node1 install"));
  cluster.powerOff(1);
  cluster.untilPhase(1, "Interrupted");
  cluster.onTask = (node, { id }) =>
    node === 1 && id.endsWith("installing-0") ? { error: "Interrupted." } : undefined;
  cluster.powerOn(1);
  assert.equal(cluster.finish().status, "succeeded");
  assert.equal(cluster.node(1).retries, 1);
});

test("what is still pending after the installation is installed again, MaxRetriesPerNode times", () => {
  const cluster = new Updating();
  cluster.onTask = (node, { kind }) => (node === 1 && kind === "install" ? { error: null } : undefined);
  const run = cluster.start({ MaxRetriesPerNode: 2 }).finish();
  assert.equal(cluster.done.filter((line) => line === "node1 install").length, 3);
  assert.match(cluster.node(1).note, /still needs an update.*linux/);
  assert.equal(cluster.node(1).installedCount, 1);
  assert.equal(run.result, "Updated: node2, node3. Failed: node1.");
  assert.deepEqual(cluster.paused, []);
});

test("the run stops when more than MaxFailedNodes have failed, and no role returns to a failed node", () => {
  const cluster = new Updating();
  cluster.onTask = (_node, { kind }) => (kind === "install" ? { error: "dpkg failed." } : undefined);
  assert.match(cluster.start({ MaxFailedNodes: 0 }).finish().result, /MaxFailedNodes/);
  assert.deepEqual([cluster.phases, cluster.paused], [["Failed", "Skipped", "Skipped"], []]);
  assert.ok(!owners(cluster).includes("node1"));
});

test("the node of a cluster of one, and both nodes of two, reboot without an error", () => {
  assert.equal(new Updating(2).start().finish().status, "succeeded");
  const alone = new Updating(1);
  assert.equal(alone.start({ CauPluginName: ["apt:linux"] }).finish().status, "failed");
  assert.match(alone.node(1).note, /muster update run CauPluginName=apt:linux AllowDowntime=yes$/);
  assert.equal(alone.start({ AllowDowntime: 1 }).finish().status, "succeeded");
  assert.equal(alone.driver.groupState("role1"), "Online node1");
});

test("a node with a role that cannot move is not drained at all; an offline one is no obstacle", () => {
  const cluster = new Updating();
  cluster.driver.role("pinned", { possible: ["node1"] });
  assert.equal(cluster.start().finish().result, "Updated: node2, node3. Failed: node1.");
  assert.match(cluster.node(1).note, /role 'pinned' cannot leave node1/);
  assert.equal(count(cluster, "NodePaused"), 2);
  cluster.driver.do({ verb: "group.offline", group: "pinned" });
  assert.equal(cluster.start().finish().status, "succeeded");
});

test("a drain that fails after all is undone at once", () => {
  const cluster = new Updating();
  cluster.driver.role("late", { preferred: ["node1"] });
  cluster.start({ NodeOrder: ["node1"] }).untilPhase(1, "Preparing");
  const { id } = cluster.run;
  const { step } = cluster.driver.state.tables.nodeUpdates.get(`${id}.1`)!;
  // The role is pinned between the decision to drain and its entry.
  cluster.driver.do({ verb: "resource.set", resource: "late-program", possibleOwners: ["node1"] });
  cluster.driver.do({ verb: "update.advance", run: id, node: 1, step, phase: "Draining" });
  assert.equal(cluster.driver.groupState("role1") === "Online node1", false);
  const run = cluster.finish();
  assert.match(cluster.node(1).note, /could not be drained: role 'late'/);
  assert.ok(run.finishedAtWallMs! - cluster.node(1).history.at(-2)!.atWallMs < 30_000);
  assert.deepEqual([cluster.paused, cluster.driver.groupState("role1")], [[], "Online node1"]);
});

test("a node that does not return stops the run after RebootTimeoutMinutes, and is not left paused", () => {
  const cluster = new Updating(5);
  cluster.dead.add(1);
  assert.equal(cluster.start({ RebootTimeoutMinutes: 2, MaxFailedNodes: 4 }).finish().status, "failed");
  assert.match(cluster.node(1).note, /After 2 min \(RebootTimeoutMinutes\), node1 has not returned/);
  assert.deepEqual([cluster.done, cluster.paused], [turn(1), []]);
  assert.match(core.describeNode(cluster.driver.state, "node1").reason.text, /stopped/);
  assert.match(cluster.start({ RequireAllNodesOnline: 1 }).finish().result, /node1 is down, and RequireAllNodesOnline/);
  assert.deepEqual(cluster.done, turn(1));
  assert.equal(cluster.start().finish().result, "Updated: node2, node3, node4, node5. Not updated: node1.");
});

test("a node that is up again but holds no lease is not back", () => {
  const cluster = new Updating().start();
  cluster.until(() => cluster.done.includes("node1 reboot"));
  cluster.withoutLease.add(1);
  const untilMs = cluster.driver.now + 300_000;
  cluster.until(() => cluster.driver.now > untilMs);
  assert.deepEqual(cluster.phases, ["Restarting", "Waiting", "Waiting"]);
  cluster.withoutLease.clear();
  assert.equal(cluster.finish().status, "succeeded");
});

test("a node waits until both copies of its disk are complete", () => {
  const cluster = new Updating();
  cluster.driver.do({ verb: "disk.create", name: "data", copies: ["node1:a", "node2:b"] });
  cluster.start({ NodeOrder: ["node2"], SuspendClusterNodeTimeoutMinutes: 1, MaxFailedNodes: 0 });
  assert.match(cluster.untilPhase(2, "Checking").node(2).waitsFor!, /'data' does not have two complete copies/);
  assert.equal(cluster.finish().status, "failed");
  assert.equal(count(cluster, "NodePaused"), 0);
});

test("when StopAfter passes, this node is finished and the next is not begun; WarnAfter warns once", () => {
  const cluster = new Updating().start({ StopAfter: 3_600_000, WarnAfter: 5_000 }).untilPhase(1, "Draining");
  cluster.driver.now += 3_600_000;
  assert.match(cluster.finish().result, /StopAfter/);
  assert.deepEqual([cluster.phases, count(cluster, "UpdateSlow")], [["Succeeded", "Skipped", "Skipped"], 1]);
});

test("stop undoes a drain, and lets an installation finish", () => {
  const early = new Updating().start().untilPhase(1, "Draining");
  early.driver.do({ verb: "update.stop" });
  assert.deepEqual([early.finish().status, owners(early), early.done], ["cancelled", HOME, ["node1 download"]]);
  const late = new Updating().start().untilPhase(1, "Installing");
  late.driver.do({ verb: "operation.cancel", operation: String(late.run.id) });
  assert.deepEqual([late.finish().status, owners(late), late.done], ["cancelled", HOME, turn(1)]);
  late.driver.refused({ verb: "update.stop" }, "MUSTER_NO_UPDATE_RUN");
});

test("a role that fails on the updated node stops the run; one that had failed before does not", () => {
  const cluster = new Updating();
  cluster.driver.role("sick", { possible: ["node3"], properties: { RestartAction: 0 } });
  cluster.driver.fails("sick-program");
  cluster.start({ NodeOrder: ["node1"] }).untilPhase(1, "Installing");
  cluster.driver.do({ verb: "group.online", group: "sick" });
  cluster.driver.fails("sick-program");
  cluster.untilPhase(1, "Resuming").driver.fails("role1-program");
  cluster.driver.settle();
  assert.match(cluster.finish().result, /^Role 'role1' failed during the run/);
  assert.deepEqual(cluster.done, turn(1));
});

test("a node is not restarted when another has failed since its drain, and the next run restarts it", () => {
  const cluster = new Updating(5).start().untilPhase(1, "Restarting");
  cluster.powerOff(4);
  assert.match(cluster.finish().result, /node4 went down/);
  assert.match(cluster.node(1).note, /installed, but it was not restarted: node4 is down/);
  assert.deepEqual(cluster.done, ["node1 download", "node1 install"]);
  assert.equal(cluster.start().finish().nodes[0]!.restarted, "reboot");
});

test("a node that fails during an installation keeps the installing one from its restart", () => {
  const cluster = new Updating(5);
  const finishes: (() => void)[] = [];
  cluster.delay = (_node, { kind }, finish) => kind === "install" && finishes.push(finish) > 0;
  cluster.start().until(() => finishes.length > 0);
  cluster.powerOff(4);
  cluster.untilPhase(4, "Skipped");
  finishes[0]!();
  cluster.finish();
  assert.match(cluster.node(1).note, /not restarted: node4 is down/);
});

test("stop kills a script that hangs, and reports that PostUpdateScript has not run", () => {
  const cluster = new Updating();
  cluster.onTask = (_node, { kind }) => (kind === "script" ? "hang" : undefined);
  cluster.start({ PreUpdateScript: "/pre", PostUpdateScript: "/post" });
  cluster.until(() => cluster.done.includes("node1 /pre")).driver.do({ verb: "update.stop" });
  cluster.finish();
  assert.deepEqual(cluster.done, ["node1 download", "node1 /pre", "node1 cancel"]);
  assert.match(cluster.node(1).note, /PostUpdateScript has not run/);
  assert.doesNotMatch(cluster.node(2).note, /PostUpdateScript/);
});

test("a node that an administrator drains during its turn stays paused", () => {
  const cluster = new Updating().start().untilPhase(1, "Installing");
  cluster.driver.do({ verb: "node.pause", node: "node1", drain: true });
  assert.deepEqual([cluster.finish().status, cluster.paused], ["succeeded", ["node1"]]);
});

test("what an administrator has paused stays paused, and what one resumes is not restarted", () => {
  const cluster = new Updating(4);
  cluster.driver.do({ verb: "node.pause", node: "node1" });
  cluster.start({ NodeOrder: ["node1", "node2"] }).untilPhase(2, "Installing");
  cluster.driver.do({ verb: "node.resume", node: "node2", failback: true });
  cluster.finish();
  assert.match(cluster.node(2).note, /not restarted: an administrator resumed it/);
  assert.deepEqual([cluster.node(1).phase, cluster.paused], ["Succeeded", ["node1"]]);
});

test("a node that is resumed or put on hold just before its restart does not keep the run waiting", () => {
  const resumed = new Updating().start().untilPhase(1, "Restarting");
  resumed.driver.do({ verb: "node.resume", node: "node1" });
  resumed.finish();
  assert.match(resumed.node(1).note, /not restarted: an administrator resumed it/);
  const held = new Updating().start().untilPhase(1, "Restarting");
  held.driver.do({ verb: "cluster.hold" });
  held.driver.do({ verb: "update.stop" });
  held.finish();
  assert.match(held.node(1).note, /not restarted: the cluster is on hold/);
});

test("a task that never reports is given up after InstallTimeoutMinutes", () => {
  const cluster = new Updating();
  cluster.onTask = (_node, { kind }) => (kind === "install" ? "hang" : undefined);
  assert.equal(cluster.start({ InstallTimeoutMinutes: 1 }).finish().status, "failed");
  assert.deepEqual(cluster.paused, []);
});

test("Reboot=always reboots a node without updates once, and Reboot=never none", () => {
  const always = new Updating();
  always.pending.clear();
  assert.equal(always.start({ Reboot: 2 }).finish().status, "succeeded");
  assert.deepEqual(always.done, [1, 2, 3].flatMap(turn));
  const never = new Updating();
  assert.equal(never.start({ Reboot: 0 }).finish().status, "succeeded");
  assert.deepEqual([never.unbooted.size, never.node(1).restarts.reboot], [3, "a newer kernel is installed"]);
});

test("changing an option adds no schedule; a schedule starts one run, and none for a time long past", () => {
  const cluster = new Updating();
  const { driver } = cluster;
  driver.do({ verb: "update.set", properties: { MaxFailedNodes: 0 } });
  assert.equal(nextScheduledWallMs(core.updateSettings(driver.state).properties, 0), null);
  driver.do({ verb: "update.set", properties: { Schedule: "10 0 * * *", TimeZone: "UTC" } });
  cluster.until(() => core.runningUpdate(driver.state) !== null);
  assert.deepEqual([cluster.finish().isScheduled, cluster.run.options["MaxFailedNodes"]], [true, 0]);
  assert.equal(Math.floor(cluster.run.beganAtWallMs / 60_000), 10);
  driver.now += 3 * 86_400_000 + 7_200_000;
  const untilMs = driver.now + 60_000;
  cluster.until(() => driver.now > untilMs);
  assert.deepEqual([count(cluster, "UpdateStarted"), count(cluster, "UpdateMissed")], [1, 1]);
});

test("the schedule knows weeks of the month and time zones, and names what is wrong", () => {
  const third = { Schedule: "0 3 * * TUE#3", TimeZone: "Europe/Berlin" };
  assert.equal(nextScheduledWallMs(third, Date.UTC(2027, 0, 1)), Date.UTC(2027, 0, 19, 2));
  assert.equal(nextScheduledWallMs(third, Date.UTC(2027, 6, 1)), Date.UTC(2027, 6, 20, 1));
  assert.throws(() => nextScheduledWallMs({ Schedule: "tuesday" }, 0), /Schedule/);
  assert.throws(() => nextScheduledWallMs({ Schedule: "* * * * * *" }, 0), /Schedule/);
  assert.throws(() => nextScheduledWallMs({ TimeZone: "Berlin" }, 0), /TimeZone/);
});

test("wrong options are refused by name, and so are a second run and a run on hold", () => {
  const { driver } = new Updating();
  for (const properties of [
    { CauPluginName: ["atp"] },
    { CauPluginName: ["folder:here"] },
    { CauPluginName: ["apt:-o"] },
    { NodeOrder: ["node9"] },
    { PreUpdateScript: "pre.sh" },
    { WarnAfter: 9_000, StopAfter: 5_000 },
    { Schedule: "0 3 * * *" },
  ] as PropertyBag[])
    assert.equal(driver.command({ verb: "update.run", properties }).outcome!.error?.field, Object.keys(properties)[0]);
  driver.do({ verb: "update.scan" });
  driver.refused({ verb: "update.run" }, "MUSTER_UPDATE_RUNNING");
  driver.do({ verb: "cluster.hold" });
  driver.refused({ verb: "update.run" }, "MUSTER_ON_HOLD");
  assert.deepEqual(readPlugins(["apt:a", "apt:b", "folder:/x"]), [
    { name: "apt", argument: "a,b" },
    { name: "folder", argument: "/x" },
  ]);
});

test("old reports are dropped, and the options are part of the exported configuration", () => {
  const cluster = new Updating();
  const { state } = cluster.driver;
  for (let runs = 0; runs < UPDATE_RUNS_KEPT + 3; runs++) cluster.start().finish();
  assert.equal(state.tables.nodeUpdates.size, 3 * (UPDATE_RUNS_KEPT + 1));
  cluster.driver.do({ verb: "update.set", properties: { StopAfter: 7_200_000 } });
  const document = core.describeDocument(state);
  assert.deepEqual(core.withUnits(state, document).updates, { properties: { StopAfter: "2h" } });
  assert.deepEqual(core.changesTo(new Updating().driver.state, document, false).commands, [
    { verb: "update.set", properties: { StopAfter: 7_200_000 } },
  ]);
});
