import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { BUGS } from "../../backups/model/bugs.ts";

// The model itself runs only in a long suite, so a reworded line would be noticed late.
test("the deliberate bugs of the model of backups still match the source", () => {
  for (const [name, { patches }] of Object.entries(BUGS))
    for (const [path, [before]] of Object.entries(patches)) {
      const source = readFileSync(new URL(`../../../src/${path}`, import.meta.url), "utf8");
      assert.ok(source.includes(before), `${name}: src/${path} no longer has: ${before}`);
    }
});
