import type { Command as Program } from "commander";
import { namedCommands } from "../../model/commands/syntax.ts";
import { invalid } from "../../model/errors.ts";
import { connect } from "../connect.ts";
import { declaredCommand, runArgs } from "../declared.ts";
import { runProcedure } from "../procedures.ts";
import type { Options } from "../procedures.ts";

/** `role start`. With --when-free it is the procedure `role take-over`. */
export function startCommand(role: Program): void {
  const start = namedCommands.get("role start")!;
  declaredCommand(role, start)
    .option("--when-free", "wait until a service outside the cluster has released its addresses and disks")
    .option("--fix", "with --when-free: also stop and disable its systemd services on all nodes")
    .action(async (names: readonly string[], options: Options) => {
      const { whenFree, fix, on, best, ignoreLocked, ignoreAffinity } = options;
      if (whenFree === undefined && fix !== undefined) throw invalid("--fix", "it requires --when-free");
      if (whenFree === undefined) return runArgs(start, names, options);
      if (names.length > 1 || options.wait === false || (on ?? best ?? ignoreLocked ?? ignoreAffinity) !== undefined)
        throw invalid("--when-free", "it starts one role, on its owner. Of the other options, it takes only --fix");
      const input = { group: names[0]!, fix: fix as true | undefined };
      await runProcedure(await connect(options), "role take-over", input, options);
    });
}
