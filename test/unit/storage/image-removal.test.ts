import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { removeImage } from "../../../src/drivers/storage/ceph/image-removal.ts";
import { rbdImageOf } from "../../../src/model/storage/rbd.ts";
import { fakeTools } from "../../support/slow-tools.ts";

test("the removal of an image waits for the watch of a client that was killed", async (context) => {
  const refusal = "{ touch $0.asked; echo 'rbd: error: image still has watchers' >&2; exit 16; }";
  const directory = fakeTools(context, {
    rbd: `[ $3 = remove ] || exit 0; [ -e $0.asked ] || ${refusal}; touch $0.done`,
  });
  await removeImage(rbdImageOf({ id: "rbd:pool/image", settings: {} }));
  assert.ok(existsSync(`${directory}/rbd.done`));
});
