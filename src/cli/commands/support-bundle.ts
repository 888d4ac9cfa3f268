import type { Command as Program } from "commander";
import { changing } from "../common.ts";
import type { BundleOptions } from "../support-bundle.ts";

export function supportBundleCommand(program: Program): void {
  changing(program.command("support-bundle").argument("[file]", "a new file; default: muster-support-TIME.tar.gz"))
    .description("collect logs, events, configuration and versions of all nodes in one archive")
    .option("--since <time>", "logs since this time: 2026-05-04T02:00, or 90min, 12h, 3d ago; default: all that fit")
    .option("--node <names>", "only these nodes; comma-separated")
    .option("--role-output", "also the output of the programs of roles, which may hold their own secrets")
    .action(async (file: string | undefined, options: BundleOptions) =>
      (await import("../support-bundle.ts")).supportBundle(file, options),
    );
}
