import assert from "node:assert/strict";
import { test } from "node:test";
import { withLine, writeYaml } from "../../../src/cli/cluster-yaml.ts";
import { withoutUnits, withUnits } from "../../../src/core/index.ts";
import type { ClusterDocument } from "../../../src/model/cluster-document.ts";
import { Driver } from "./driver.ts";

const { state } = new Driver();
const stored: ClusterDocument = {
  name: "shop",
  properties: { QuarantineDuration: 600 },
  roles: {
    "db.main": {
      properties: { Priority: 3_000, AutoBalance: 1 },
      resources: {
        db: { type: "Generic Application", properties: { RestartThreshold: 3, StopTimeout: 30_000 } },
        web: { type: "ocf:nginx", properties: { StopTimeout: 60_000 } },
      },
    },
  },
};

test("an export has units and words, and is read back", () => {
  const exported = withUnits(state, stored);
  const text = writeYaml(exported, null);
  for (const line of ["QuarantineDuration: 10m", "Priority: high", "AutoBalance: true", "StopTimeout: 1m"])
    assert.ok(text.includes(line), `${line} in ${text}`);
  assert.deepEqual(withoutUnits(state, exported), { version: 2, ...stored });
});

test("a duration without a unit is refused, also in a document without a version", () => {
  assert.throws(() => withoutUnits(state, stored), /properties\.QuarantineDuration: 600 needs a unit/);
});

test("that refusal has the line of the file", () => {
  const document: ClusterDocument = { version: 2, name: "shop", roles: stored.roles! };
  assert.throws(() => {
    try {
      withoutUnits(state, document);
    } catch (error) {
      throw withLine(writeYaml(document, null), error);
    }
  }, /roles\.db\.main\.resources\.db\.properties\.StopTimeout \(line 13\): 30000 needs a unit/);
});

test("a resource that is in two roles is refused", () => {
  const role = { resources: { db: { type: "Generic Application" } } };
  assert.throws(() => withoutUnits(state, { name: "shop", roles: { a: role, b: role } }), /b\.resources\.db.*twice/);
});
