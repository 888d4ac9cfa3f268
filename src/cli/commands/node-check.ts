import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import type { ReadinessView } from "../../model/roles/readiness.ts";
import { duration } from "../../model/text/durations.ts";
import { muster } from "../../model/text/quote.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { table, printNote } from "../output.ts";

/** The node waits 30 s for the checks. */
const CHECK_LIMIT_MS = 40_000;
const NOT_READY_EXIT_CODE = 1;

/** `muster node check`. */
export function nodeCheckCommand(node: Program): void {
  asking(node.command("check").argument("[node...]", "default: all"))
    .description("Check now whether nodes could start each role; exits with 1 if one could not")
    .action(async (nodes: readonly string[], options: CommonOptions) => {
      const client = await connect(options);
      const views = await client.send<readonly ReadinessView[]>("POST", "/v1/readiness/check", {
        body: { nodes },
        timeoutMs: CHECK_LIMIT_MS,
      });
      const unready = views.filter(({ isChecked, problems }) => !isChecked || problems.length > 0);
      print(
        options,
        views,
        () => table(["NODE", "READY", "CHECKED", "RESOURCE", "PROBLEM"], views.flatMap(rowsOf)),
        () => unready.map((one) => one.node),
      );
      if (unready.length > 0) process.exitCode = NOT_READY_EXIT_CODE;
    });
}

function rowsOf({ node, isChecked, ageMs, problems }: ReadinessView): string[][] {
  const age = ageMs === null ? "-" : `${duration(ageMs)} ago`;
  if (problems.length > 0)
    return problems.map(({ resource, text, isUnknown }) => [node, isUnknown ? "unknown" : "no", age, resource, text]);
  return [[node, isChecked ? "yes" : "unknown", age, "-", isChecked ? "-" : "it is not up, or is still checking"]];
}

/** After a role was created: names the nodes that could not start it. */
export async function warnOfUnreadyNodes(client: ClusterClient, role: string): Promise<void> {
  for (const { node, problems } of await client.ask("readiness list"))
    for (const { resource, text } of problems.filter((one) => one.role === role && !one.isUnknown))
      printNote(
        `Warning: ${node} could not start '${resource}': ${text}. Fix that, then run: ${muster`node check ${node}`}`,
      );
}
