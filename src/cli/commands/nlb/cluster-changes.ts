import { muster } from "../../../model/text/quote.ts";
import type { ClusterChange, ClusterChangeOutcome } from "../../../nlb/host/facade.ts";
import { print } from "../../common.ts";
import { printNote } from "../../output.ts";
import { send } from "./common.ts";
import type { NlbChangeOptions } from "./common.ts";
import { outcomeText } from "./rule-texts.ts";

/**
 * Changes what is equal on all hosts, or shows what that would mean.
 *
 * @param changes with the names of what they are about. They are carried out one after the other. In a dry run, each is
 *   shown by itself
 */
export async function changeCluster(
  options: NlbChangeOptions,
  changes: readonly (readonly [name: string, change: ClusterChange])[],
  doneMessage: string,
): Promise<void> {
  const outcomes = await sendChanges(
    options,
    changes.map(([, change]) => change),
  );
  print(
    options,
    oneOrAll(outcomes),
    () => outcomes.map(outcomeText).join("\n\n"),
    () => changes.map(([name]) => name),
  );
  printNote(options.dryRun === true ? "Nothing was changed." : doneMessage);
}

/** Names the hosts that could not be updated. */
export async function sendChanges(
  options: NlbChangeOptions,
  changes: readonly ClusterChange[],
): Promise<readonly ClusterChangeOutcome[]> {
  // If one would be refused, none is sent.
  if (changes.length > 1 && options.dryRun !== true)
    for (const change of changes) await send({ ...options, dryRun: true }, "POST", "changes", change);
  const outcomes: ClusterChangeOutcome[] = [];
  for (const change of changes) outcomes.push(await send<ClusterChangeOutcome>(options, "POST", "changes", change));
  for (const { host, problem } of outcomes.at(-1)?.hosts ?? [])
    if (problem !== null)
      printNote(
        `Not on host ${host}: ${problem}. It cannot serve until it has the change: ${muster`nlb host sync ${host}`}`,
      );
  return outcomes;
}

/** For programs: what was asked about one thing is answered with one. */
export function oneOrAll<Item>(items: readonly Item[]): Item | readonly Item[] | undefined {
  return items.length === 1 ? items[0] : items;
}
