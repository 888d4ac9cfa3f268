import assert from "node:assert/strict";
import { test } from "node:test";
import { takesFromClient } from "../../scripts/layers.ts";
import { modelOrderProblems } from "../../scripts/model-order.ts";
import { FEATURES, typeNameProblems } from "../../scripts/type-names.ts";
import { builtInResourceTypes } from "../../src/model/resource-types.ts";

test("a module of the model imports only itself and those before it", () => {
  const allowed = ["src/model/vms/images.ts", "src/model/errors.ts", "src/model/storage/rbd.ts", "package.json"];
  assert.deepEqual(modelOrderProblems("src/model/vms/spec.ts", allowed), []);
  assert.deepEqual(modelOrderProblems("src/model/errors/host.ts", ["src/model/errors.ts"]), []);
  assert.deepEqual(modelOrderProblems("src/core/step.ts", ["src/model/inputs.ts"]), []);
  assert.deepEqual(modelOrderProblems("src/model/vms/spec.ts", [...allowed, "src/model/commands/index.ts"]), [
    "src/model/vms/spec.ts: 'vms' must not import src/model/commands/index.ts, which comes later in " +
      "scripts/model-order.ts",
  ]);
});

test("a new module of the model needs a position", () => {
  for (const file of ["src/model/queues.ts", "src/model/queues/records.ts"])
    assert.match(modelOrderProblems(file, []).join(), /add 'queues' to scripts\/model-order\.ts/);
});

test("the server imports only the transport and the waiting of its client", () => {
  assert.equal(takesFromClient("src/api/procedures/roles.ts", "src/client/added-resource.ts"), true);
  assert.equal(takesFromClient("src/api/procedures/work.ts", "src/client/settle.ts"), false);
  assert.equal(takesFromClient("src/cli/declared.ts", "src/client/added-resource.ts"), false);
});

const IMPORTS = 'import { isVm, PHYSICAL_DISK, VOLUME_ACCESS as ACCESS } from "./model.ts";\n';

function refused(code: string, file = "src/core/roles/advance.ts"): string[] {
  return typeNameProblems(file, IMPORTS + code).map((problem) => /:2: (.*) tests the name/.exec(problem)![1]!);
}

test("general code may not test the name of a resource type, in any form", () => {
  const cases = [
    ["one.type === PHYSICAL_DISK", "PHYSICAL_DISK"],
    ['type !== "Network Name"', '"Network Name"'],
    ["[ACCESS].includes(type)", "ACCESS"],
    ["all.find(isVm)", "isVm"],
    ["const table = { [PHYSICAL_DISK]: 1 }", "PHYSICAL_DISK"],
    ['switch (type) { case "Container": }', '"Container"'],
    ["/^IP(v6)? Address$/.test(type)", "/^IP(v6)? Address$/"],
    ['one.type.startsWith("Generic ")', '"Generic "'],
    ["send({ type: isVm(one) ? a : b })", "isVm"],
    ["print(`${isVm(one)}`)", "isVm"],
  ] as const;
  for (const [code, text] of cases) assert.deepEqual(refused(code), [text], code);
});

test("creating a resource, naming its type in a message, and other kinds of types are allowed", () => {
  const cases = [
    'send({ type: PHYSICAL_DISK }, { type: "IP Address" })',
    "fail(`it has no ${PHYSICAL_DISK}`)",
    'rule.type === "SameNode" || rule.type.startsWith("Same")',
    "/^[A-Za-z ]+$/.test(name)",
  ];
  for (const code of cases) assert.deepEqual(refused(code), [], code);
});

test("a feature's own file may test its own types, and no others", () => {
  assert.deepEqual(refused("isVm(one) || one.type === PHYSICAL_DISK", "src/core/state/vms.ts"), ["PHYSICAL_DISK"]);
});

test("the lint knows every built-in type", () => {
  assert.deepEqual(FEATURES.flatMap(({ types }) => types).sort(), builtInResourceTypes.map(({ name }) => name).sort());
});
