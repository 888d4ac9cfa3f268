import assert from "node:assert/strict";
import { test } from "node:test";
import { keysOfResource } from "../../../src/core/index.ts";
import { KeyPasses } from "../../../src/platform/key-pass.ts";
import { Driver } from "./driver.ts";

function addRole(driver: Driver, group: string, name: string) {
  driver.do({ verb: "group.create", name: group });
  driver.do({
    verb: "resource.create",
    name,
    group,
    type: "Generic Application",
    privateProperties: { CommandLine: "a" },
  });
  driver.do({ verb: "group.online", group, node: "node1" });
  return (node = 1) => keysOfResource(driver.state, driver.state.resourceIdNamed(name)!, node)?.prefix;
}

test("a role's keys stay its own through a rename, and a new role with its former name does not get them", () => {
  const driver = Driver.started(2);
  const first = addRole(driver, "jobs", "first");
  assert.deepEqual([first(), first(2)], ["jobs/", undefined]);
  const value = { type: "number", value: 1 } as const;
  driver.do({ verb: "database.batch", operations: [{ operation: "set", key: "jobs/runs", value }] });
  driver.do({ verb: "group.set", group: "jobs", name: "tasks" });
  assert.deepEqual([first(), addRole(driver, "jobs", "second")()], ["jobs/", null]);
});

test("a role does not get by its name what contains the keys of another", () => {
  const driver = Driver.started(2);
  driver.do({ verb: "group.create", name: "locker", properties: { KeyPrefix: "web/locks/" } });
  assert.equal(addRole(driver, "web", "program")(), null);
});

test("a pass names one resource on one node", () => {
  const [here, elsewhere] = [import.meta.filename, `${import.meta.dirname}/driver.ts`].map(
    (key) => new KeyPasses(() => key),
  );
  const pass = here!.of("r1.2");
  assert.equal(here!.resourceOf(pass), "r1.2");
  assert.deepEqual([elsewhere!.resourceOf(pass), here!.resourceOf(pass.replace("r1.2", "r1.3"))], [null, null]);
});
