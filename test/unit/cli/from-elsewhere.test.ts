import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command as Program } from "commander";
import { elsewhere, findElsewhere } from "../../../src/cli/from-elsewhere.ts";
import { createProgram } from "../../../src/cli/program.ts";

/** What is wrong with a command that users will paste; null = it exists, with these options. */
function problemOf(line: string): string | null {
  const args = line
    .replace(/'[^']*'/g, "X")
    .split(" ")
    .slice(1);
  let command: Program = createProgram(args[0]);
  let place = 0;
  for (; place < args.length; place++) {
    const next = command.commands.find((one) => one.name() === args[place]);
    if (next === undefined) break;
    command = next;
  }
  if (command.commands.length > 0) return `there is no '${args.join(" ")}'`;
  const options = args.slice(place).filter((word) => word.startsWith("--") && word !== "--");
  const missing = options.find((option) => !command.options.some(({ long }) => long === option));
  if (missing !== undefined) return `'${line}' has no ${missing}`;
  const takesArgs = command.registeredArguments.length > 0;
  const given = args.slice(place).some((word, at, all) => !word.startsWith("--") && !all[at - 1]?.startsWith("--"));
  return given && !takesArgs ? `'${line}' takes no words` : null;
}

test("every command for what people know from elsewhere exists", () => {
  const commands = elsewhere.flatMap(({ known }) => known.flatMap((one) => one.commands));
  assert.ok(commands.length > 200);
  assert.deepEqual(
    commands.map(problemOf).filter((problem) => problem !== null),
    [],
  );
});

test("each is there once, and without a command there is a reason", () => {
  const all = elsewhere.flatMap(({ known }) => known);
  const args = all.map((one) => one.foreign.toLowerCase());
  assert.deepEqual([...new Set(args)], args);
  assert.deepEqual(
    all.filter(({ commands, note }) => commands.length === 0 && note === ""),
    [],
  );
});

test("it is found in any case, with names behind it, and by its beginning", () => {
  assert.deepEqual(findElsewhere("move-clustergroup")[0]?.commands, ["muster role move ROLE --to NODE"]);
  assert.deepEqual(findElsewhere("pcs resource move web node1")[0]?.commands, ["muster role move ROLE --to NODE"]);
  assert.ok(findElsewhere("pcs resource").length > 10);
  assert.deepEqual(findElsewhere("cluster group /move")[0]?.commands, ["muster role move ROLE --to NODE"]);
  assert.deepEqual(findElsewhere("role move"), []);
});
