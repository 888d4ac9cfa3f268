import type { ClusterClient } from "../client/cluster-client.ts";
import { planRole, restoreShared, standInContainers } from "../core/index.ts";
import type { Command } from "../model/commands/index.ts";
import type { InputOf } from "../model/procedures/index.ts";
import { POSTGRESQL_ROOT } from "../model/properties/database.ts";
import { agentTypeFor } from "../model/roles/workloads.ts";
import { installedVersions } from "../platform/installed-versions.ts";

/** The commands of `role create`, planned on a copy of the state. Only `what-if` loads this, with the core. */
export async function plannedCommands(client: ClusterClient, input: InputOf<"role create">): Promise<Command[]> {
  const state = restoreShared(JSON.stringify(await client.get("/v1/state")));
  const [postgresql] = installedVersions(POSTGRESQL_ROOT, "bin/postgres");
  const type = agentTypeFor(input);
  const agent = type === undefined ? undefined : (await client.ask("type show", type)).privateProperties;
  const { commands, start } = planRole(state, input, { postgresql, agent, ...standInContainers(input) });
  return start === null ? [...commands] : [...commands, start];
}
