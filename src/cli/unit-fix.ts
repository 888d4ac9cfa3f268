import type { ClusterClient } from "../client/cluster-client.ts";
import type { UnitFix } from "../model/findings.ts";
import { muster } from "../model/text/quote.ts";
import { print } from "./common.ts";
import type { ChangeOptions } from "./common.ts";
import { list, table, printNote } from "./output.ts";

/** Services may take their time to stop. */
const FIX_LIMIT_MS = 130_000;

/** `status --fix`: disables services that systemd would start outside the cluster. */
export async function fix(client: ClusterClient, options: ChangeOptions): Promise<void> {
  const isDry = options.dryRun === true;
  const nodes = await client.send<readonly UnitFix[]>("POST", "/v1/units/fix", {
    body: { dryRun: isDry },
    timeoutMs: FIX_LIMIT_MS,
  });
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
    printNote(`${name} is down and was not checked. A copy may still run there. Next: ${muster`node start ${name}`}`);
  if (isDry) printNote("Nothing was changed.");
  if (nodes.some(({ problems }) => problems.length > 0)) process.exitCode = 1;
}
