import assert from "node:assert/strict";
import { test } from "node:test";
import { changedProperties } from "../../../src/core/documents/values.ts";
import { POSTGRESQL_SERVER, programsOf } from "../../../src/model/replicas/postgresql.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";

test("a new resource keeps a value of its document that equals the default, if absence means something else", () => {
  const table = builtInResourceTypes.find(({ name }) => name === POSTGRESQL_SERVER)!.privateProperties;
  assert.deepEqual(changedProperties(table, {}, { Version: 15, Port: 5_432 }), { Version: 15 });
  assert.equal(changedProperties(table, { Version: 15 }, { Version: 15 }), undefined);
  assert.equal(programsOf({}), "/usr/lib/postgresql/15/bin");
});
