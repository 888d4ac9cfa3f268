import assert from "node:assert/strict";
import { test } from "node:test";
import { TEMPLATE_NAMES } from "../../src/model/procedures/roles.ts";
import { builtInResourceTypes } from "../../src/model/resource-types.ts";
import { WORKLOAD_FIELDS } from "../../src/model/roles/workloads.ts";
import { Administrator, adviceIn, Refused } from "./changes/administrator.ts";
import type { Output } from "./changes/administrator.ts";
import { CHANGE_CELLS } from "./changes/cells.ts";
import { delicatePropertiesOf, OTHER_VALUES } from "./changes/columns/properties.ts";
import { CHANGE_LABS } from "./changes/labs.ts";

const KINDS = CHANGE_LABS.flatMap(({ kinds }) => kinds);

test("the change matrix has a row for every kind of role", () => {
  const wanted = [
    ...TEMPLATE_NAMES,
    ...Object.values(WORKLOAD_FIELDS),
    "image",
    "compose",
    "replicas",
    "vm",
    "volume",
    "nlb",
  ];
  assert.deepEqual(new Set(KINDS.map(({ covers }) => covers)), new Set(wanted));
});

test("it changes every property that locates data or that members share", () => {
  const missing = builtInResourceTypes.flatMap(({ name: type }) =>
    delicatePropertiesOf(type)
      .filter((name) => !(name in OTHER_VALUES) || !KINDS.some(({ types }) => types.includes(type)))
      .map((name) => `${type}: ${name}`),
  );
  assert.deepEqual(missing, [], "add them to OTHER_VALUES, and their type to a row");
});

test("its cells have different names", () => {
  assert.equal(new Set(CHANGE_CELLS.map(({ name }) => name)).size, CHANGE_CELLS.length);
});

/** Each command gets the next output. @param changes whether each changes the configuration */
function administrator(outputs: Output[], changes = false): Administrator {
  return new Administrator({ run: async () => outputs.shift()!, configuration: async () => changes && outputs.length });
}

test("only a failure that has changed nothing, and whose advice works, counts as a refusal", async () => {
  const no = { code: 2, text: "muster: no.\nSee: muster role show db\n" };
  await assert.rejects(administrator([no, { code: 0, text: "" }]).run("x"), Refused);
  await assert.rejects(administrator([no, no]).run("x"), { rule: "advice" });
  await assert.rejects(administrator([no], true).run("x"), { rule: "refusal" });
  await assert.rejects(administrator([{ code: 124, text: "" }]).run("x"), { rule: "recovery" });
  await assert.rejects(administrator([{ code: 2, text: "there is no such option" }]).run("x"), { rule: "harness" });
});

test("advice is followed unless it has a blank or asks for consent", () => {
  const text = "To undo it: muster backup undo db\nNext: muster role restart db\n";
  assert.deepEqual(adviceIn({ code: 0, text }), ["role restart db"]);
  assert.deepEqual(adviceIn({ code: 0, text: "Next: muster disk add NAME /dev/sdb" }), []);
  assert.deepEqual(adviceIn({ code: 1, text: "Or: muster role delete db --force" }), []);
});
