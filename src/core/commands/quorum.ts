import { MusterError } from "../../model/errors.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import { requireProperties } from "../../model/properties.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { WitnessKinds } from "../../model/states.ts";
import { mergeProperties } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/** Configures the witness (Windows: quorum modes): its vote follows once it works (quorum-step.ts). */

export const quorumHandlers = {
  "quorum.set": setQuorum,
} satisfies Partial<Handlers>;

function setQuorum({ state, stamp }: Configuring, { witness }: CommandOf<"quorum.set">): Reaction {
  const before = state.tables.cluster.get(ONLY);
  if (before === undefined) throw new MusterError("MUSTER_INTERNAL", { problem: "the state has no cluster" });
  const { witness: old, ...cluster } = before;
  if (witness === null || witness === undefined) {
    if (old === undefined || old === null) return () => "The cluster has no witness.";
    state.tables.cluster.put(ONLY, cluster);
    return (context) => {
      logChanged(context, null, "The cluster no longer has a witness. Only its nodes vote now.");
      return null;
    };
  }
  // A new name each time, so that the records of an earlier witness at the same location do not count for this one.
  const record: WitnessRecord = { id: `${stamp.epoch}.${stamp.index}`, ...checkedWitness(witness) };
  state.tables.cluster.put(ONLY, { ...cluster, witness: record });
  return (context) => {
    logChanged(context, null, `The cluster now has a witness of type ${record.kind}.`);
    return "The witness gets its vote after its first successful check: muster quorum show";
  };
}

function checkedWitness(
  witness: NonNullable<CommandOf<"quorum.set">["witness"]>,
): Pick<WitnessRecord, "kind" | "properties"> {
  const kind = WitnessKinds.find((known) => known === witness.kind);
  if (kind === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "kind",
      problem: `unknown witness type '${String(witness.kind)}'. Types: ${WitnessKinds.join(", ")}`,
    });
  const table = witnessProperties[kind];
  const properties = mergeProperties(table, {}, witness.properties, "properties", `a witness of type ${kind}`);
  requireProperties(table, properties, kind);
  return { kind, properties };
}
