import { answersAreLastKnown, LAST_KNOWN_EXIT_CODE } from "./connect.ts";
import { start } from "./start.ts";
import { showStatus } from "./status.ts";

/**
 * `muster status` alone (`bin/muster.js`). People type it a hundred times a day, and most of what a command costs is to
 * load the others, and what reads options.
 */
async function runStatus(args: readonly string[]): Promise<void> {
  if (args.length > 1) return runWithOptions(args);
  await showStatus({});
  if (answersAreLastKnown()) process.exitCode = LAST_KNOWN_EXIT_CODE;
}

async function runWithOptions(args: readonly string[]): Promise<void> {
  const { statusCommand } = await import("./commands/status.ts");
  const { createFrame, inheritSettings } = await import("./frame.ts");
  const { run } = await import("./run.ts");
  await run(args, () => {
    const program = createFrame();
    statusCommand(program);
    inheritSettings(program);
    return program;
  });
}

// Built as a module of the older kind (scripts/build.ts), which may not wait here.
void start(process.argv.slice(2), runStatus);
