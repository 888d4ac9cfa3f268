import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { Driver } from "./driver.ts";

test("why names the limit at which a role failed, also after its restart and its failover", () => {
  const driver = Driver.started(3);
  driver.role("web", { preferred: ["node1"] });
  driver.do({ verb: "resource.set", resource: "web-program", properties: { RestartDelay: 0, RestartThreshold: 1 } });
  const limit = { kind: "limitReached", text: "it took most of the memory", command: "muster role log web" } as const;
  const why = () => core.explainGroup(driver.state, "web");
  for (const staysOnNode of [true, false]) {
    const { id: resource } = core.describeResource(driver.state, "web-program");
    const { generation } = core.describeGroup(driver.state, "web");
    const level = { resource, generation, effect: null, reason: "killed", processId: null };
    driver.step({ kind: "report", from: driver.member(1), state: "failed", ...level, status: { conditions: [limit] } });
    driver.wait(1_000);
    driver.settle();
    assert.equal(why().ownerNode === "node1", staysOnNode);
    assert.match(why().summary, /is online on .* failed on node1 after it took most of the memory\./);
    assert.equal(why().command, limit.command);
    assert.equal(why().conditions, undefined);
  }
  driver.do({ verb: "resource.set", resource: "web-program", privateProperties: { MemoryMax: 1024 ** 3 } });
  assert.equal(why().command, "muster resource restart web-program", "the advice was for the former limits");
  driver.do({ verb: "group.restart", group: "web" });
  assert.equal(why().command, null);
  driver.wait(3_600_000);
  driver.role("other");
  assert.doesNotMatch(why().summary, /memory/);
});

test("a registered type has the limits without declaring them", () => {
  const driver = Driver.started(1);
  driver.role("web", { online: false });
  driver.do({ verb: "type.register", type: { name: "Cache", description: "", properties: {}, privateProperties: [] } });
  driver.do({
    verb: "resource.create",
    name: "cache",
    group: "web",
    type: "Cache",
    privateProperties: { TasksMax: 9 },
  });
  assert.equal(core.describeResource(driver.state, "cache").privateProperties["TasksMax"], 9);
});
