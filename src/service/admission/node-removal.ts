import { describeNode } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import { MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { refuseLossOfNodeData } from "./node-data.ts";

/** A node that is down cannot delete its keys, and only a forced removal replaces them. @throws MusterError */
export function checkRemoval(state: ClusterState, command: CommandOf<"node.evict">): void {
  refuseLossOfNodeData(state, command);
  const { id, name, state: nodeState } = describeNode(state, command.node);
  const { addresses, paused } = state.tables.nodes.get(String(id))!;
  const isDecided = command.force === true || command.keepKeys === true;
  if (isDecided || nodeState !== "Down" || !paused || addresses === undefined) return;
  throw new MusterError("MUSTER_INVALID_ARGUMENT", {
    field: "force",
    problem: `${name} is down, so it cannot delete the cluster's keys, which give full access`,
    next:
      `To remove it and replace the keys: ${muster`node remove ${name} --force`}\n` +
      `If its disk is erased or destroyed: ${muster`node remove ${name} --keep-keys`}`,
  });
}
