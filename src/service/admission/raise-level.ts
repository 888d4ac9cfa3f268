import type { CommandOutcome } from "../../consensus/node/environment.ts";
import { checkedUpgrade, keptDefaultsNotes, needlessAdmissions } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Command } from "../../model/inputs.ts";

/** `cluster upgrade`. The previous release's core steps it, and cannot know which objects keep a former default. */
export async function raiseLevel(
  service: { read(timeoutMs: number): Promise<void>; state(): ClusterState },
  timeoutMs: number,
  send: (command: Command) => Promise<CommandOutcome>,
): Promise<CommandOutcome> {
  await service.read(timeoutMs);
  const outcome = await send(checkedUpgrade(service.state()));
  for (const command of needlessAdmissions(service.state())) await send(command);
  return { ...outcome, note: [outcome.note ?? [], keptDefaultsNotes(service.state())].flat().join("\n") };
}
