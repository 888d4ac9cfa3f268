import { existsSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import type { Command as Program } from "commander";
import { MusterError, invalid } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { printing } from "../common.ts";
import { printNote } from "../output.ts";

/** `type new FILE`: a module with a resource type that works, to be changed. */
export function newCommand(type: Program): void {
  printing(type.command("new").argument("<file>", "the module to write: *.mjs, *.js or *.ts"))
    .description("create a resource type module from a template")
    .action((file: string) => {
      if (!/\.(mjs|js|ts)$/.test(file)) throw invalid("file", `${file} does not end in .mjs, .js or .ts`);
      if (existsSync(file)) throw invalid("file", `${file} is there already`);
      const name = basename(file)
        .replace(/\.\w+$/, "")
        .replaceAll(/[-_.]+/g, " ")
        .replaceAll(/\b\w/g, (letter) => letter.toUpperCase());
      try {
        writeFileSync(file, moduleFor(name));
      } catch (error) {
        throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "file", problem: String(error) }, { cause: error });
      }
      printNote(`Wrote ${file} with the type '${name}'. Try it: ${muster`resource test --module ${file} Seconds=60`}`);
      printNote(`See it fail over, and change it meanwhile: ${muster`try --type ${file} Seconds=600`}`);
    });
}

/** Every entry point that most types need, each doing something that can be seen. */
function moduleFor(name: string): string {
  return `/** ${name}: a resource type of Muster. See docs/how-to/resource-types.md, "What you write". */
export default {
  name: ${JSON.stringify(name)},
  description: "Describe the type here.",
  privateProperties: [
    { name: "Seconds", type: "number", default: 3600, minimum: 1, description: "How long its program runs." },
  ],

  /** Returns once the resource is serving. Processes started with spawn are stopped with the resource. */
  async online(context) {
    const program = context.spawn("sleep", [String(context.values.Seconds)]);
    void program.exited.then(() => {
      if (!context.signal.aborted) context.signalFailure("its program has exited");
    });
  },

  /** Returns true, or why the resource is unhealthy: { reason: "…" }. */
  async isAlive() {
    return true;
  },

  /** Stops the resource gracefully. Any remaining processes are killed. */
  async offline(context) {
    context.log("it goes offline");
  },
};
`;
}
