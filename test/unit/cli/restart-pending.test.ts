import assert from "node:assert/strict";
import { test } from "node:test";
import { providersFirst } from "../../../src/cli/restart-pending.ts";

test("a provider is restarted before a dependent that has more direct dependents", () => {
  const resources = [
    { name: "disk", dependents: ["database"] },
    { name: "database", dependents: ["shop", "reports"] },
  ];
  assert.deepEqual(providersFirst(["shop", "database", "disk"], resources), ["disk", "database", "shop"]);
});
