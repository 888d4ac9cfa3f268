import type { Command } from "../model/commands/index.ts";
import type { Asker } from "./queries.ts";

/**
 * A person who adds a resource to a running role wants it to run. Scripts get the default of Windows, which is offline.
 *
 * @returns the command, with `start` if it creates a resource in such a role and has no `start` yet
 */
export async function startingWithRole(asker: Asker, command: Command): Promise<Command> {
  if (command.verb !== "resource.create" || command.start !== undefined || command.force === true) return command;
  if (command.incomplete === true) return command;
  // The command reports a wrong name.
  const role = await asker.ask("role show", command.group).catch(() => null);
  return role?.state === "Online" ? { ...command, start: true } : command;
}
