import type { Command as Program } from "commander";
import { declaredCommands } from "../declared.ts";
import { crashTestCommand } from "./crash-test.ts";
import { createCommand } from "./role-create.ts";
import { logCommand } from "./role-log.ts";
import { roleQueries } from "./role-queries.ts";
import { shellCommand } from "./role-shell.ts";
import { startCommand } from "./role-start.ts";

export function roleCommands(program: Program): void {
  const role = roleQueries(program);
  createCommand(role);
  startCommand(role);
  declaredCommands(role, ["create", "start"]);
  logCommand(role);
  shellCommand(role);
  crashTestCommand(role);
}
