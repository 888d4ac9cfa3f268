import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { problemOf } from "../../support/next-lines.ts";

const ROOT = join(import.meta.dirname, "../../..");
/** From `muster` in command position to a comment, a shell operator or the end of the line. */
const COMMAND =
  /(?<=(?:^ *|^ *\S*[$#>] +|sudo |&& |\| |-- )(?:\.\/)?)(?=(muster(?: +(?![#|&>])(?:'[^']*'|"[^"]*"|[^\s'";])+)+))/gm;

function commandsOf(page: string): string[] {
  const text = readFileSync(join(ROOT, page), "utf8").replaceAll("\\\n", "");
  const blocks = [...text.matchAll(/```(?:sh|console)\n([^]*?)```/g)].map(([, block]) => block);
  return [...blocks.join("").matchAll(COMMAND)].map(([, command]) => command!);
}

test("the parser accepts every muster command in the shell examples of the documentation", () => {
  // The generated command reference has synopses instead of commands.
  const pages = globSync(["*.md", "docs/**/*.md"], { cwd: ROOT, exclude: ["docs/reference/commands/**"] });
  const commands = pages.flatMap((page) =>
    commandsOf(page).map((command) => ({ page, command, problem: problemOf(command) })),
  );
  assert.ok(commands.length > 300, `only ${commands.length} commands were found`);
  assert.deepEqual(
    commands.filter(({ problem }) => problem !== null),
    [],
  );
});
