import assert from "node:assert/strict";
import { test } from "node:test";
import { placeLeftBy } from "../../../src/model/data-places.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";

const commandLine = builtInResourceTypes
  .flatMap(({ privateProperties }) => privateProperties)
  .find(({ name }) => name === "CommandLine")!;

test("a command line must keep each of its paths below %DATA%", () => {
  const left = (after: string) => placeLeftBy(commandLine, 'db -D "%DATA%" -k %DATA% --log=%DATA%/log', after);
  assert.equal(left("db -D %DATA%/new -k %DATA% --log=%DATA%/log"), "%DATA%");
  assert.equal(left("db -D %DATA% -k %DATA% --log=%DATA%/log2"), "%DATA%/log");
  assert.equal(left('db --log "%DATA%"/log -v -D %DATA%/ -k %DATA% --pid %DATA%/pid'), null);
});
