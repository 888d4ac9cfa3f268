import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { authorities } from "../../../src/platform/authorities.ts";
import { LEAN_NODE_OPTIONS } from "../../../src/platform/lean-process.ts";

const MODULE = new URL("../../../src/platform/authorities.ts", import.meta.url).href;

test("a service trusts the same authorities as any other process, although it is started without Node's own", () => {
  const script = `import("${MODULE}").then(({ authorities }) => console.log(JSON.stringify(authorities())))`;
  const reported = execFileSync(process.execPath, [...LEAN_NODE_OPTIONS, "--eval", script], { encoding: "utf8" });
  assert.deepEqual(JSON.parse(reported), authorities());
});
