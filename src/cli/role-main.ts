import type { Command as Program } from "commander";
import { completionCommands } from "./commands/completion.ts";
import { roleQueries } from "./commands/role-queries.ts";
import { createFrame, inheritSettings } from "./frame.ts";
import { run } from "./run.ts";
import { start } from "./start.ts";

/** `muster role …` and its completion, without the other nouns (`bin/muster.js`). */

/** A line that needs no other verb. In a completion, the space shows that the verb is complete. */
const QUERY = /^(role (list|show)( |$)|complete (--|--bash \S+) role (list|show) )/;

async function allVerbs(): Promise<(program: Program) => void> {
  const { roleCommands } = await import("./commands/roles.ts");
  const { procedureCommands } = await import("./procedures.ts");
  return (program) => {
    roleCommands(program);
    for (const parent of program.commands) procedureCommands(parent);
  };
}

async function runRole(args: readonly string[]): Promise<void> {
  const addVerbs = QUERY.test(args.join(" ")) ? roleQueries : await allVerbs();
  await run(args, () => {
    const program = createFrame();
    addVerbs(program);
    completionCommands(program);
    inheritSettings(program);
    return program;
  });
}

// It is built as CommonJS (scripts/build.ts), which has no top-level await.
void start(process.argv.slice(2), runRole);
