import assert from "node:assert/strict";
import { test } from "node:test";
import { bodyFields, pathFields } from "../../../src/model/commands/declaration.ts";
import type { Declaration } from "../../../src/model/commands/declaration.ts";
import { commands } from "../../../src/model/commands/index.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { openSite } from "./site.ts";

/** A DELETE has no body, so its options travel in the query. */

for (const [verb, declaration] of Object.entries<Declaration>(commands)) {
  const options = declaration.api?.startsWith("DELETE") === true ? bodyFields(declaration) : [];
  if (options.length === 0) continue;
  test(`each option of ${verb} reaches the service`, async () => {
    assert.deepEqual(new Set(options.map((name) => declaration.fields[name]!.written)), new Set(["flag"]));
    const { client, facade } = openSite();
    const received: Command[] = [];
    facade.command = async (command) => (
      received.push(command),
      { error: null, note: null, at: { epoch: 1, index: 1 } }
    );
    const path = Object.fromEntries(pathFields(declaration).map((name) => [name, "n2"]));
    for (const given of options) {
      await client.command({ verb, ...path, [given]: true } as unknown as Command);
      assert.deepEqual(
        received.findLast((one) => one.verb === verb),
        { verb, ...path, [given]: true },
      );
    }
  });
}
