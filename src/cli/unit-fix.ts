import type { ClusterClient } from "../client/cluster-client.ts";
import { invalid } from "../model/errors.ts";
import type { UnitFix } from "../model/findings.ts";
import { print } from "./common.ts";
import type { ChangeOptions } from "./common.ts";
import { list, table, talk } from "./output.ts";

/** Services may take their time to stop. */
const FIX_LIMIT_MS = 130_000;

/**
 * Every node leaves the services of roles to the cluster.
 *
 * @param units services that are to be part of a role, beside those that are
 */
export async function fixUnits(
  client: ClusterClient,
  dryRun: boolean,
  units: readonly string[] = [],
): Promise<readonly UnitFix[]> {
  return client.send<readonly UnitFix[]>("POST", "/v1/units/fix", {
    body: { units, dryRun },
    timeoutMs: FIX_LIMIT_MS,
  });
}

/** A package that was just installed has its service started on every node. @throws MusterError when that stays so */
export async function leaveToCluster(client: ClusterClient, unit: string): Promise<void> {
  refuseProblems(await fixUnits(client, true, [unit]));
  const nodes = await fixUnits(client, false, [unit]);
  for (const { node, commands } of nodes) for (const command of commands) talk(`${node}: ${command}`);
  refuseProblems(nodes);
}

function refuseProblems(nodes: readonly UnitFix[]): void {
  const [problem] = nodes.flatMap(({ node, problems }) => problems.map((text) => `on ${node}, ${text}`));
  if (problem !== undefined) throw invalid("--fix", problem);
}

/** `status --fix`: disables services that systemd would start outside the cluster. */
export async function fix(client: ClusterClient, options: ChangeOptions): Promise<void> {
  const isDry = options.dryRun === true;
  const nodes = await fixUnits(client, isDry);
  const worth = nodes.filter(({ commands, problems }) => commands.length + problems.length > 0);
  const all = await client.ask("node list");
  const unasked = all.map(({ name }) => name).filter((name) => !nodes.some(({ node }) => node === name));
  const asked = unasked.length === 0 ? "node" : "node that is up";
  print(
    options,
    nodes,
    () =>
      worth.length === 0
        ? `Nothing to fix: no ${asked} runs or starts a service of a role by itself.`
        : table(
            ["NODE", isDry ? "WOULD RUN" : "DONE", "PROBLEMS"],
            worth.map(({ node, commands, problems }) => [node, commands.join(" && "), list(problems)]),
          ),
    () => worth.map(({ node }) => node),
  );
  for (const name of unasked)
    talk(`${name} is down and was not checked. A copy may still run there. Next: muster node start ${name}`);
  if (isDry) talk("Nothing was changed.");
  if (nodes.some(({ problems }) => problems.length > 0)) process.exitCode = 1;
}
