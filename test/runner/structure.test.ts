import assert from "node:assert/strict";
import { test } from "node:test";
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
