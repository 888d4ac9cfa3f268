import { invalid } from "../../model/errors.ts";
import { NODES_MAX } from "../../model/identifiers.ts";
import { RESILIENCY_PERIOD_MAX } from "../../model/vms/resiliency.ts";
import { generationIn } from "../state/generations.ts";
import { requireBag } from "../state/resolve.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

export const resiliencyHandlers = { "node.resiliency": announcePeriods } satisfies Partial<Handlers>;

/** Replaces what the node has announced (docs/proofs/guests.md, "Announcement"), unless that is newer. */
function announcePeriods({ state, stamp }: Configuring, command: CommandOf<"node.resiliency">): Reaction {
  const { node, incarnation, periods } = command;
  if (!Number.isInteger(node) || node < 1 || node > NODES_MAX) throw invalid("node", "the id of a node is required");
  if (!Number.isSafeInteger(incarnation)) throw invalid("incarnation", "a whole number is required");
  requireBag(periods, "periods");
  if (!Object.values(periods).every((ms) => Number.isInteger(ms) && ms > 0 && ms <= 1_000 * RESILIENCY_PERIOD_MAX))
    throw invalid("periods", `milliseconds from 1 to ${1_000 * RESILIENCY_PERIOD_MAX} are required`);
  const { resiliency, resources } = state.tables;
  if (incarnation < (resiliency.get(String(node))?.incarnation ?? 0)) return NO_REACTION;
  const known = Object.entries(periods).filter(([id]) => resources.has(id));
  if (known.length === 0) resiliency.remove(String(node));
  else
    resiliency.put(String(node), {
      incarnation,
      generation: generationIn(state, stamp),
      periods: Object.fromEntries(known),
    });
  return NO_REACTION;
}
