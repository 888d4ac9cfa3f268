import assert from "node:assert/strict";
import { test } from "node:test";
import { roleOutcome } from "../../../src/client/outcome.ts";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { builtInResourceTypes, mayBeIncomplete } from "../../../src/model/resource-types.ts";
import { checkCommand } from "../../../src/service/admission/command-check.ts";
import { proposedBy } from "../../../src/service/admission/examination.ts";
import { Driver } from "./driver.ts";

const create = (name: string, type: string, group = "web") =>
  ({ verb: "resource.create", name, group, type, incomplete: true }) as const;
const set = (resource: string, privateProperties: PropertyBag) =>
  ({ verb: "resource.set", resource, privateProperties }) as const;

/** A running role to which an IP Address without an address was added. */
function withIncomplete(): Driver {
  const driver = Driver.started(3, true);
  driver.role("web");
  admit(driver, create("ip", "IP Address"));
  return driver;
}

function admit(driver: Driver, command: Command): void {
  checkCommand(driver.state, command, { isGated: true });
  driver.do(command);
}

const stateOf = (driver: Driver, name: string): string => core.describeResource(driver.state, name).state;

test("required properties may be missing only on request, and only where the cluster does not read them", () => {
  const driver = withIncomplete();
  driver.refused({ ...create("other", "IP Address"), incomplete: false }, "MUSTER_MISSING_PROPERTY");
  driver.refused({ ...create("other", "IP Address"), start: true }, "MUSTER_RESOURCE_INCOMPLETE");
  driver.refused(create("other", "Physical Disk"), "MUSTER_MISSING_PROPERTY");
  driver.refused(set("web-program", { CommandLine: "" }), "MUSTER_MISSING_PROPERTY");
});

test("it is configured step by step, and starts only when it is complete and asked to", () => {
  const driver = withIncomplete();
  const { error } = driver.refused({ verb: "resource.online", resource: "ip" }, "MUSTER_RESOURCE_INCOMPLETE").outcome!;
  assert.match(`${error!.message} ${error!.next}`, /without Address\. .*muster resource set ip Address=VALUE$/);
  const partial = set("ip", { SubnetMask: "255.255.255.255", EnableDhcp: 0, OverrideAddressMatch: 1, ProbePort: 59 });
  assert.equal(proposedBy(driver.state, partial), null);
  admit(driver, partial);
  driver.do({ verb: "group.online", group: "web" });
  assert.throws(() => admit(driver, set("ip", { Address: "none" })), /not an IPv4 address/);
  assert.notEqual(proposedBy(driver.state, set("ip", { Address: "10.0.0.60" })), null);
  admit(driver, set("ip", { Address: "10.0.0.60" }));
  assert.equal(stateOf(driver, "ip"), "Offline");
  driver.do({ verb: "resource.online", resource: "ip" });
  assert.equal(core.describeGroup(driver.state, "web").state, "Online");
  driver.refused(set("ip", { Address: "" }), "MUSTER_MISSING_PROPERTY");
});

test("its role starts, moves and fails over without it and its dependents, and explains that", () => {
  const driver = withIncomplete();
  driver.program("user", "web", {}, undefined, "[ip]");
  driver.refused({ verb: "resource.online", resource: "user" }, "MUSTER_RESOURCE_INCOMPLETE");
  const check = (node: string): void => {
    const role = core.describeGroup(driver.state, "web");
    assert.deepEqual(
      [role.ownerNode === node, ...["web-program", "ip", "user"].map((name) => stateOf(driver, name))],
      [true, "Online", "Offline", "Offline"],
    );
    assert.equal(core.explainRole(driver.state, "web").command, "muster resource set ip Address=VALUE");
    assert.match(core.describeCluster(driver.state).problems.join(), /web is PartialOnline: .*'ip' is incomplete/);
    assert.equal(roleOutcome({ settled: "online", node: null }, [], { role, resources: [] }).kind, "instead");
  };
  driver.do({ verb: "group.online", group: "web", node: "node2" });
  check("node2");
  driver.do({ verb: "group.move", group: "web", node: "node3" });
  check("node3");
  assert.match(core.explainResource(driver.state, "user").facts.join(), /'ip' is incomplete/);
  driver.down(3);
  for (const node of [1, 2]) driver.inventory(node, []);
  driver.settle();
  driver.wait(60_000);
  check(core.describeGroup(driver.state, "web").ownerNode === "node1" ? "node1" : "node2");
});

test("a dependent starts if it has an alternative to the incomplete resource", () => {
  const driver = withIncomplete();
  driver.program("user", "web", {}, undefined, "[ip] or [web-program]");
  driver.do({ verb: "resource.online", resource: "user" });
  admit(driver, set("ip", { Address: "10.0.0.60" }));
  assert.deepEqual([stateOf(driver, "user"), stateOf(driver, "ip")], ["Online", "Offline"]);
});

test("each type that may be incomplete is explained, exported, applied and deleted", () => {
  const [driver, other] = [Driver.started(2, true), Driver.started(2, true)];
  const types = builtInResourceTypes.map(({ name }) => name).filter(mayBeIncomplete);
  driver.do({ verb: "group.create", name: "web" });
  for (const type of types) admit(driver, create(type, type));
  driver.do({ verb: "group.online", group: "web" });
  assert.equal(core.describeGroup(driver.state, "web").reason.rule, "incomplete");
  assert.equal(core.describeCluster(driver.state).problems.length, 1);
  assert.match(core.explainResource(driver.state, "Network Name").command!, /Name=VALUE DnsZone=VALUE Tsig/);
  const document = core.describeDocument(driver.state);
  for (const command of core.changesTo(other.state, document, true).commands) admit(other, command);
  assert.deepEqual(core.describeDocument(other.state), document);
  assert.deepEqual(core.changesTo(other.state, document, true).commands, []);
  for (const resource of types) driver.do({ verb: "resource.delete", resource });
});
