import { invalid } from "../../model/errors.ts";
import type { UnitFix } from "../../model/findings.ts";
import type { UnitFixRequest } from "../../service/peers/payloads.ts";
import { fixUnitsOnNodes } from "../units.ts";
import type { Work } from "./work.ts";

/** The option --fix. A package that was just installed, or an old cluster, has its service started on every node. */

/** Stops and disables the services on all nodes. @throws MusterError */
export async function leaveToCluster(work: Work, units: readonly string[]): Promise<void> {
  const planned = await fixUnits(work, { units, dryRun: true });
  if (planned.some((one) => one.commands.length > 0))
    work.remains(`${units.join(", ")} stays stopped and disabled on the nodes where --fix has done that.`);
  noteFixes(work, work.dryRun ? planned : await fixUnits(work, { units, dryRun: false }));
}

/** @throws MusterError if a node has failed */
export async function fixUnits(work: Work, request: UnitFixRequest): Promise<readonly UnitFix[]> {
  const nodes = await fixUnitsOnNodes(work.facade, request);
  const [problem] = nodes.flatMap(({ node, problems }) => problems.map((text) => `on ${node}, ${text}`));
  if (problem !== undefined) throw invalid("--fix", problem);
  return nodes;
}

export function noteFixes(work: Work, fixes: readonly UnitFix[]): void {
  for (const { node, commands } of fixes) for (const line of commands) work.step(`Run on ${node}: ${line}`);
}

/** The nodes on which one of the services runs, or would start, without the cluster. */
export async function nodesToFix(work: Work, units: readonly string[]): Promise<string[]> {
  if (units.length === 0) return [];
  const halves = (["disable", "stop"] as const).map((half) =>
    fixUnitsOnNodes(work.facade, { units, dryRun: true, half }),
  );
  const fixes = (await Promise.all(halves)).flat();
  return [...new Set(fixes.flatMap(({ node, commands }) => (commands.length > 0 ? node : [])))];
}

export async function adviceToFix(work: Work, unit: string): Promise<string | null> {
  const isNeeded = (await nodesToFix(work, [unit])).length > 0;
  return isNeeded ? "To stop and disable the service on all nodes, repeat the command with --fix." : null;
}
