import assert from "node:assert/strict";
import { test } from "node:test";
import { imagesInUse } from "../../../src/core/index.ts";
import { Driver } from "../core/driver.ts";

const [OLD, NEW] = ["a", "b"].map((digit) => `registry.example/app:1@sha256:${digit.repeat(64)}`) as [string, string];
const used = ({ state }: Driver): string[] => [...new Set(imagesInUse(state))].sort();

function withRole(): Driver {
  const driver = Driver.started(2);
  driver.do({ verb: "group.create", name: "app" });
  return driver;
}

test("an image is in use until its container has restarted with another one", () => {
  const driver = withRole();
  const privateProperties = { Image: OLD };
  driver.do({ verb: "resource.create", name: "web", group: "app", type: "Container", privateProperties });
  assert.deepEqual(used(driver), [OLD]);
  driver.do({ verb: "group.online", group: "app" });
  driver.settle();
  driver.do({ verb: "resource.set", resource: "web", privateProperties: { Image: NEW } });
  assert.deepEqual(used(driver), [OLD, NEW]);
  for (const verb of ["group.offline", "group.online"] as const) {
    driver.do({ verb, group: "app" });
    driver.settle();
  }
  assert.deepEqual(used(driver), [NEW]);
});

test("the image of a container of release 0.5.0 is in use", () => {
  const driver = withRole();
  const privateProperties = { Image: OLD, CommandLine: "podman run %IMAGE%" };
  driver.do({ verb: "resource.create", name: "web", group: "app", type: "Generic Application", privateProperties });
  assert.deepEqual(used(driver), [OLD]);
});
