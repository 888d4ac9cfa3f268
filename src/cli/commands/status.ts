import type { Command as Program } from "commander";
import { asking, checkOption } from "../common.ts";
import { showStatus } from "../status.ts";

export function statusCommand(program: Program): void {
  asking(program.command("status").description("show the cluster, its nodes and roles, and explain any problem"))
    .addOption(checkOption())
    .option("--fix", "stop and disable services that systemd would start outside the cluster")
    .option("--dry-run", "with --fix: show what would be done, change nothing")
    .action(showStatus);
}
