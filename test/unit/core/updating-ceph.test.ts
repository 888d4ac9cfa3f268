import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { daemonOf } from "../../../src/drivers/updates/ceph.ts";
import { Updating } from "./updating.ts";

/** Update runs on nodes that have OSDs. test/updates/ceph.test.ts has the real Ceph. */

function withCeph(): Updating {
  return Object.assign(new Updating(), { cephProblem: null });
}

const stepsOf = ({ done }: Updating, node: number): string[] =>
  done.filter((line) => line.startsWith(`node${node} `)).map((line) => line.slice("node1 ".length));
const commandsOf = ({ driver }: Updating): (string | null)[] =>
  core.describeCluster(driver.state).health.broken.map(({ command }) => command);

test("a run asks Ceph before the drain and the reboot, and clears the flags that it has set, and no others", () => {
  const cluster = withCeph();
  cluster.noout.add("osd.2");
  assert.equal(cluster.start().finish().status, "succeeded");
  const steps = ["download", "ceph", "install", "ceph", "set osd.1", "reboot", "ceph", "clear osd.1"];
  assert.deepEqual(stepsOf(cluster, 1), steps);
  assert.deepEqual(
    stepsOf(cluster, 2),
    steps.filter((step) => !step.includes("osd")),
  );
  assert.deepEqual([...cluster.noout], ["osd.2"]);
});

test("a node that Ceph needs is not drained, even with AllowDowntime, unless WaitForCeph is off", () => {
  const cluster = withCeph();
  cluster.cephProblem = "A placement group would be offline.";
  assert.equal(cluster.start({ AllowDowntime: 1 }).finish().status, "failed");
  assert.deepEqual(cluster.done, ["node1 download", "node1 ceph"]);
  assert.match(cluster.node(1).note, /placement group/);
  assert.equal(cluster.start({ WaitForCeph: 0 }).finish().status, "succeeded");
});

test("a node does not reboot if Ceph needs it at the last moment", () => {
  const cluster = withCeph().start().untilPhase(1, "Restarting");
  cluster.cephProblem = "osd.2 is down";
  cluster.untilPhase(1, "Failed");
  assert.match(cluster.node(1).note, /not restarted: osd.2 is down/);
  assert.ok(!cluster.done.includes("node1 reboot"));
});

test("an answer of Ceph is not used after the node has been without its lease", () => {
  const cluster = withCeph();
  cluster.start().until(() => cluster.noout.size > 0);
  cluster.withoutLease.add(1);
  const untilMs = cluster.driver.now + 60_000;
  cluster.until(() => cluster.driver.now > untilMs);
  cluster.cephProblem = "osd.2 is down";
  cluster.withoutLease.clear();
  cluster.until(() => cluster.node(1).phase !== "Restarting");
  assert.ok(!cluster.done.includes("node1 reboot"));
});

test("another node clears the flag of one that does not return, and status reports it until then", () => {
  const cluster = withCeph();
  cluster.dead.add(1);
  cluster.start({ RebootTimeoutMinutes: 1 }).until(() => cluster.done.includes("node1 reboot"));
  cluster.cephProblem = "no answer";
  assert.equal(cluster.finish().status, "failed");
  assert.ok(commandsOf(cluster).includes("ceph osd rm-noout osd.1"));
  cluster.cephProblem = null;
  cluster.until(() => !commandsOf(cluster).includes("ceph osd rm-noout osd.1"));
  assert.deepEqual([cluster.done.at(-1), cluster.noout.size], ["node2 clear osd.1", 0]);
});

test("daemons are recognized as systemd's units, cephadm and Rook start them", () => {
  for (const [line, name] of [
    ["/usr/bin/ceph-osd -f --cluster ceph --id 12 --setuser ceph", "osd.12"],
    ["/usr/bin/ceph-mon -n mon.pve-1 -f --setuser ceph", "mon.pve-1"],
    ["ceph-mon --fsid=1 --id=a --foreground", "mon.a"],
    ["/usr/bin/podman run --entrypoint /usr/bin/ceph-osd -n osd.1", null],
    ["ceph-mon --id --yes-i-really-mean-it", null],
  ] as const)
    assert.equal(daemonOf(line.split(" ")), name, line);
});
