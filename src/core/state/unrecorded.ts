import type { GroupId, NodeId } from "../../model/identifiers.ts";
import { ownPropertyOf } from "../../model/properties.ts";
import { groupProperties } from "../../model/properties/group.ts";
import { RECORD_WAIT_MS } from "./limits.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** Notes the facts that must become durable (see recording.ts): the state, and the cluster time. */
interface Noting {
  readonly state: ClusterState;
  readonly now: number;
}

/** Called for every change of owner. */
export function noteOwner({ state, now }: Noting, group: GroupId, owner: NodeId | null): void {
  const record = state.tables.groups.get(group);
  if (owner === null || record === undefined) return;
  if ((ownPropertyOf(groupProperties, record.properties, "DefaultOwner") ?? -1) === owner) {
    state.tables.unrecorded.remove(group);
    return;
  }
  state.tables.unrecorded.put(group, { node: owner });
  askSoon({ state, now });
}

/** One second after the first change that is not recorded: a change every half second cannot put it off for ever. */
export function askSoon({ state, now }: Noting): void {
  const { recording } = state.tables;
  if (recording.get(ONLY) === undefined) recording.put(ONLY, { atMs: now + RECORD_WAIT_MS, tries: 0 });
}
