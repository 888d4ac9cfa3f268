import { describeNodes } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { sharedDisks, whyUnavailable } from "../../model/storage/disk-choice.ts";
import type { Rpc } from "../peers/rpc.ts";

/**
 * Refuses a disk witness for what only all nodes together can see, such as one initiator name on two of them. The
 * storage would let both write, so both halves of a split cluster could get the vote.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export async function refuseWitnessDisk(state: ClusterState, rpc: Pick<Rpc, "ask">, command: Command): Promise<void> {
  if (command.verb !== "quorum.set" || command.witness?.kind !== "disk") return;
  const id = command.witness.properties?.["Device"];
  const nodes = await Promise.all(
    describeNodes(state).map(async ({ name }) => ({ node: name, disks: await rpc.ask(name, "disks") })),
  );
  // The proof of the witness reports a disk that is missing.
  const disk = sharedDisks(nodes).find((one) => one.id === id);
  const problem = disk === undefined ? null : whyUnavailable(disk);
  if (problem !== null) throw invalid("Device", problem);
}
