import assert from "node:assert/strict";
import { test } from "node:test";
import { fork } from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { FacadeOfCore } from "../api/facade.ts";

const program = (name: string, group: string, type = "Generic Application"): Command => ({
  verb: "resource.create",
  name,
  group,
  type,
  privateProperties: { CommandLine: "sleep 9" },
});

test("a restore deletes nothing in a role whose replacement it cannot create", async () => {
  const facade = new FacadeOfCore();
  for (const role of ["shop", "wiki"]) {
    await facade.command({ verb: "group.create", name: role });
    await facade.command(program(`${role} present`, role));
  }
  const ofWiki: Command[] = [{ verb: "resource.delete", resource: "wiki present" }, program("wiki former", "wiki")];
  const { commands, obstacles } = await facade.planRestore(fork(facade.state()), [
    { verb: "resource.delete", resource: "shop present" },
    program("shop former", "shop", "A type that no node has"),
    ...ofWiki,
  ]);
  assert.deepEqual(commands, ofWiki);
  assert.deepEqual(
    obstacles.map(({ what }) => what),
    ["resource shop former", "role shop"],
  );
});
