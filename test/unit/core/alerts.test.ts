import assert from "node:assert/strict";
import { test } from "node:test";
import { alertingNode, alertsNow, describeAlerts, events, findAlert, isAwaited } from "../../../src/core/index.ts";
import type { ClusterEvent } from "../../../src/model/events.ts";
import { Driver } from "./driver.ts";

const SECRET = "https://hooks.example.com/services/T0/secret?key=secret";

/** Texts of what is still to be sent to an alert. */
function awaited(driver: Driver, name: string): readonly string[] {
  const alert = alertsNow(driver.state).find((one) => one.name === name)!;
  return events(driver.state)
    .filter((event) => isAwaited(alert, event))
    .map(({ text }) => text);
}

function ownEvent(id: string, wallTimeMs: number): ClusterEvent {
  const nothing = { cause: null, clusterTimeMs: 0, node: null, group: null, resource: null, next: null };
  return { ...nothing, id, code: 1_177, level: "critical", wallTimeMs, text: "It is alone." };
}

test("an alert gets what happens after it was made, of its level and worse, and each event once", () => {
  const driver = Driver.started(3);
  driver.role("web", { preferred: ["node1", "node2"] });
  driver.down(3);
  driver.do({ verb: "alert.create", name: "ops", to: SECRET });
  driver.do({ verb: "alert.create", name: "all", to: "/usr/bin/logger -t muster", level: "information" });
  assert.deepEqual(awaited(driver, "ops"), [], "what was before is no news");
  driver.down(1);
  const lost = awaited(driver, "ops");
  assert.ok(
    lost.some((text) => text.includes("node1 dropped out")),
    lost.join("\n"),
  );
  assert.ok(!lost.some((text) => text.includes("is active with")), lost.join("\n"));
  assert.ok(awaited(driver, "all").some((text) => text.includes("is active with")));

  const [first, ...rest] = events(driver.state).filter((event) => isAwaited(findAlert(driver.state, "ops"), event));
  driver.do({ verb: "alert.sent", alert: "ops", event: first!.id });
  assert.deepEqual(
    awaited(driver, "ops"),
    rest.map(({ text }) => text),
  );
  driver.do({ verb: "alert.sent", alert: "ops", event: rest.at(-1)!.id });
  // A note that was late takes nothing back.
  driver.do({ verb: "alert.sent", alert: "ops", event: first!.id });
  assert.deepEqual(awaited(driver, "ops"), []);
});

test("whose service has run for the longest time sends, so who comes back takes nothing over", () => {
  const driver = Driver.started(3);
  assert.equal(alertingNode(driver.state), 1);
  driver.down(1);
  assert.equal(alertingNode(driver.state), 2);
  driver.up.add(1);
  driver.view();
  assert.equal(alertingNode(driver.state), 2);
});

test("what a node wrote down for itself is kept apart by node, and forgotten with it", () => {
  const driver = Driver.started(3);
  driver.now = 5_000;
  driver.do({ verb: "alert.create", name: "ops", to: SECRET });
  const isToSend = (id: string, wallTimeMs: number): boolean =>
    isAwaited(findAlert(driver.state, "ops"), ownEvent(id, wallTimeMs));
  assert.deepEqual([isToSend("0.2.4999", 4_999), isToSend("0.2.6000", 6_000)], [false, true]);
  driver.do({ verb: "alert.sent", alert: "ops", event: "0.2.6000" });
  assert.deepEqual([isToSend("0.2.6000", 6_000), isToSend("0.3.6000", 6_000)], [false, true]);
  driver.down(2);
  driver.do({ verb: "node.evict", node: "node2", force: true });
  driver.do({ verb: "alert.sent", alert: "ops", event: "0.3.6000" });
  assert.deepEqual(Object.keys(findAlert(driver.state, "ops").sent).sort(), ["3", "log"]);
});

test("another level restarts the queue; another address gets the waiting alerts", () => {
  const driver = Driver.started(3);
  driver.do({ verb: "alert.create", name: "ops", to: SECRET, level: "critical" });
  driver.down(1);
  assert.equal(awaited(driver, "ops").length, 1);
  driver.do({ verb: "alert.set", alert: "ops", to: "https://other.example.com/" });
  assert.equal(awaited(driver, "ops").length, 1);
  driver.do({ verb: "alert.set", alert: "ops", level: "information" });
  assert.deepEqual(awaited(driver, "ops"), ["Alert 'ops' was changed."]);
});

test("what is secret in where it goes is neither shown nor repeated", () => {
  const driver = Driver.started(1);
  driver.do({ verb: "alert.create", name: "chat", to: "https://eve:secret@hooks.example.com/services/secret" });
  driver.do({ verb: "alert.create", name: "page", to: "/usr/local/bin/page --key secret" });
  driver.do({ verb: "alert.create", name: "log", to: "'/usr/local/bin/write it'" });
  assert.deepEqual(
    describeAlerts(driver.state).map(({ to }) => to),
    ["https://…@hooks.example.com/…", "'/usr/local/bin/write it'", "/usr/local/bin/page …"],
  );
  assert.doesNotMatch(JSON.stringify(events(driver.state)), /secret/);
  for (const to of ["https://[secret", "secret", "page --key secret", "'/bin/secret"]) {
    const { error } = driver.command({ verb: "alert.create", name: "new", to }).outcome!;
    assert.equal(error?.code, "MUSTER_INVALID_ARGUMENT");
    assert.doesNotMatch(JSON.stringify(error), /secret/);
  }
  driver.refused({ verb: "alert.create", name: "CHAT", to: "/bin/true" }, "MUSTER_NAME_IN_USE");
  driver.refused({ verb: "alert.delete", alert: "none" }, "MUSTER_ALERT_NOT_FOUND");
});

test("a configuration that was copied from a cluster with a longer history does not keep alerts silent", () => {
  const driver = Driver.started(3);
  driver.do({ verb: "alert.create", name: "ops", to: SECRET });
  driver.do({ verb: "alert.sent", alert: "ops", event: "900.1.1" });
  driver.now += 1_000;
  driver.down(1);
  const [first, second] = events(driver.state).filter((event) => isAwaited(alertsNow(driver.state)[0]!, event));
  assert.match(first?.text ?? "", /node1/);
  driver.do({ verb: "alert.sent", alert: "ops", event: first!.id });
  assert.equal(findAlert(driver.state, "ops").sent["log"], first!.id);
  assert.notEqual(awaited(driver, "ops")[0], first!.text);
  assert.equal(awaited(driver, "ops")[0], second?.text);
});
