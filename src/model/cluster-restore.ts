import { NOT_RESTORED } from "./cluster-backup.ts";
import type { RestoreObstacle, RestorePlan } from "./cluster-backup.ts";
import type { Command } from "./commands/index.ts";
import { MusterError } from "./errors.ts";

/** Errors after which no further command could work, or its effect is not known. */
const FATAL = new Set(["MUSTER_NO_QUORUM", "MUSTER_NOT_REACHABLE", "MUSTER_TIMEOUT"]);

/**
 * Sends the commands of a restore. One that fails does not stop the others, but its role is not started.
 *
 * @param report gets each command as it is typed, and each failure
 * @returns what could not be restored
 * @throws MusterError if the cluster stops answering
 */
export async function applyRestore(
  plan: RestorePlan,
  send: (command: Command) => Promise<unknown>,
  report: (line: string) => void,
): Promise<RestoreObstacle[]> {
  const obstacles = [...plan.obstacles];
  const incomplete = new Set<string>();
  const roleOfResource = new Map<string, string>();
  for (const { command, words: text } of plan.commands) {
    if (command.verb === "resource.create") roleOfResource.set(command.name, command.group);
    const role = roleOf(command, roleOfResource);
    if (command.verb.endsWith(".online") && role !== undefined && incomplete.has(role)) continue;
    report(text);
    await send(command).catch((error: unknown) => {
      const { code, message } = MusterError.from(error);
      if (FATAL.has(code)) throw error;
      report(`  failed: ${message}`);
      obstacles.push({ what: text, problem: message, outcome: NOT_RESTORED });
      if (role !== undefined) incomplete.add(role);
    });
  }
  return obstacles;
}

function roleOf(command: Command, roleOfResource: ReadonlyMap<string, string>): string | undefined {
  if ("group" in command && typeof command.group === "string") return command.group;
  return "resource" in command ? roleOfResource.get(String(command.resource)) : undefined;
}
