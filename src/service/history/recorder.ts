import { snapshot } from "../../core/index.ts";
import type { ClusterState, StepResult } from "../../core/index.ts";
import type { Decision } from "../../model/history.ts";
import type { CoreInput, Stamp } from "../../model/inputs.ts";
import { INPUT_LENGTH_MAX } from "./contract.ts";
import type { HistoryStore } from "./contract.ts";

/** Entries after which a state is kept, at least; of a large cluster more, because keeping one costs in proportion. */
const STATE_EVERY = 500;
/** So many records of the state weigh as much as one entry. */
const RECORDS_PER_ENTRY = 4;

/** Decides what is kept of each entry, and when a state is, from which the entries after it can be replayed. */
export class HistoryRecorder {
  readonly #store: HistoryStore;
  #state: ClusterState | null = null;
  #sinceState = 0;

  constructor(store: HistoryStore) {
    this.#store = store;
  }

  /**
   * @param entry its input, and the text it was in the log
   * @param state as it is after the entry
   * @param snapshotOf the same state as the core that decides has it, which may be the previous release's
   */
  onEntry(
    stamp: Stamp,
    { input, payload }: { readonly input: CoreInput; readonly payload: string },
    result: StepResult,
    state: ClusterState,
    snapshotOf: () => string = () => snapshot(state),
  ): void {
    const isNewState = state !== this.#state;
    this.#state = state;
    // Writes to the free part of the database decide nothing and would push out what does. There may be thousands a
    // second.
    if (!isNewState && input.kind === "command" && input.command.verb === "database.batch") return;
    this.#store.record({
      id: `${stamp.epoch}.${stamp.index}`,
      stamp,
      kind: kindOf(input),
      input: payload.length > INPUT_LENGTH_MAX ? "" : payload,
      decision: decisionOf(result),
      names: namesIn(input, state),
    });
    this.#sinceState += 1;
    // A state that was fetched from another node, or begun again, does not follow from the entries before it.
    if (isNewState || this.#sinceState >= Math.max(STATE_EVERY, Math.ceil(state.recordCount / RECORDS_PER_ENTRY))) {
      this.#sinceState = 0;
      this.#store.keepState(snapshotOf());
    }
  }
}

function kindOf(input: CoreInput): string {
  return input.kind === "command" ? input.command.verb : input.kind;
}

/** The names of the objects in an entry, which may later be renamed or deleted. */
function namesIn(input: CoreInput, { tables }: ClusterState): Record<string, string> {
  const nodes = "from" in input ? [input.from] : input.kind === "view" ? input.members : [];
  if (input.kind === "command" && input.command.verb === "checkpoint.record")
    return nodeNames([{ node: input.command.node }], tables);
  if (input.kind === "released") return nodeNames([input.released], tables);
  if (input.kind === "unreachable" || input.kind === "unfenced") return nodeNames([input.lost], tables);
  if (input.kind === "weights") return nodeNames(input.weights.votes, tables);
  if (input.kind !== "report") return nodeNames(nodes, tables);
  const resource = tables.resources.get(input.resource)?.name;
  return { ...nodeNames(nodes, tables), ...(resource === undefined ? {} : { [input.resource]: resource }) };
}

function nodeNames(
  all: readonly { readonly node: number }[],
  { nodes }: ClusterState["tables"],
): Record<string, string> {
  return Object.fromEntries(all.map(({ node }) => [node, nodes.get(String(node))?.name ?? `node ${node}`]));
}

function decisionOf(result: StepResult): Decision {
  return {
    events: result.events,
    orders: result.effects.map((effect) => ({
      node: effect.node,
      action: effect.action,
      group: effect.groupName,
      resource: effect.resource.name,
      type: effect.resource.type,
      reason: effect.reason,
    })),
    moves: result.ownerChanges,
    request: result.outcome?.requestId ?? null,
    refusal: result.outcome?.error?.code ?? null,
  };
}
