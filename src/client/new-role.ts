import type { Command } from "../model/commands/index.ts";
import type { Hypothesis } from "../model/explanations.ts";
import { newRole } from "../model/new-role.ts";
import type { NewRole } from "../model/new-role.ts";

/** Whoever sends commands: a program of Node, or a page. */
interface Sender {
  command(one: Command): Promise<unknown>;
  whatIf?(steps: readonly Hypothesis[]): Promise<unknown>;
}

/**
 * All or nothing: what is refused leaves no half of a role behind, whose name would then be taken. @param signal calls
 * it off
 */
export async function createRole(client: Sender, role: NewRole, signal?: AbortSignal): Promise<void> {
  const [group, ...resources] = newRole(role);
  // A refusal shall not even create and delete the role.
  await client.whatIf?.([group!, ...resources].map((command) => ({ what: "command", command })));
  signal?.throwIfAborted();
  await client.command(group!);
  try {
    for (const resource of resources) {
      signal?.throwIfAborted();
      await client.command(resource);
    }
    signal?.throwIfAborted();
  } catch (error) {
    // Its disks return to Available Storage.
    await client.command({ verb: "group.delete", group: role.name, force: true }).catch(() => undefined);
    throw error;
  }
}
