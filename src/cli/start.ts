import { MusterError } from "../model/errors.ts";
import { asksForNagios, pluginFailure } from "./nagios.ts";
import { data, write } from "./output.ts";

/** Runs the command line; every error ends in a sentence, what to do next and a documented exit code. */
export async function start(args: readonly string[], run: (args: readonly string[]) => Promise<void>): Promise<void> {
  // A pager or `head` that has seen enough is not an error.
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code === "EPIPE") process.exit(0);
    throw error;
  });
  try {
    await run(args);
  } catch (error) {
    const known = MusterError.from(error);
    const plugin = asksForNagios(args) ? pluginFailure(known) : null;
    if (isJson(args)) process.stderr.write(`${JSON.stringify({ error: known.toBody() })}\n`);
    else if (plugin !== null) data(plugin.line);
    else write(process.stderr, `muster: ${known.message}\n${known.next}\n`);
    if (known.code === "MUSTER_INTERNAL" && process.env["MUSTER_DEBUG"] !== undefined)
      process.stderr.write(`${String((error as Error).stack)}\n`);
    process.exitCode = plugin?.exitCode ?? known.exitCode;
  }
}

/** The command line may be wrong before it is read. */
function isJson(args: readonly string[]): boolean {
  return args.some(
    (word, at) => word === "--json" || (["-o", "--output"].includes(args[at - 1] ?? "") && word === "json"),
  );
}
