import type { Command as Program } from "commander";
import { declaredCommands } from "../declared.ts";
import { crashTestCommand } from "./crash-test.ts";
import { createCommand } from "./role-create.ts";
import { logCommand } from "./role-log.ts";
import { roleQueries } from "./role-queries.ts";
import { shellCommand } from "./role-shell.ts";

export function roleCommands(program: Program): void {
  const role = roleQueries(program);
  createCommand(role);
  declaredCommands(role, ["create"]);
  logCommand(role);
  shellCommand(role);
  crashTestCommand(role);
}
