import assert from "node:assert/strict";
import { test } from "node:test";
import { takesFromClient } from "../../scripts/layers.ts";
import { modelOrderProblems } from "../../scripts/model-order.ts";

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
