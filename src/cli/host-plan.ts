import { data, json, printNote } from "./output.ts";

/** The plan of a command about this machine. It is computed locally, because there may be no cluster. */
export interface HostPlan {
  /** For programs: what it is about, by name. */
  readonly facts: Readonly<Record<string, unknown>>;
  /** In order, each a whole sentence. */
  readonly steps: readonly string[];
  /** Things that a dry run cannot check, and expected refusals. */
  readonly notes?: readonly string[];
  /** For people, below it all; programs have it among the facts. */
  readonly detail?: string;
}

export function showHostPlan(plan: HostPlan, options: { readonly json?: boolean }): void {
  const { facts, steps, notes = [] } = plan;
  if (options.json === true) json({ dryRun: true, ...facts, steps, notes });
  else data(hostPlanText(plan));
  printNote("Nothing was changed.");
}

export function hostPlanText({ steps, notes = [], detail }: HostPlan): string {
  const block = (title: string, sentences: readonly string[]): string[] =>
    sentences.length === 0 ? [] : [[title, ...sentences.map((sentence) => `  ${sentence}`)].join("\n")];
  return [
    ...block("What would be done:", steps),
    ...block("To know:", notes),
    ...(detail === undefined ? [] : [detail]),
  ].join("\n\n");
}
