import type { Engine } from "../../consensus/engine/contract.ts";
import type { ClusterState } from "../../core/index.ts";
import { NodeCopies } from "../../drivers/containers/node-data.ts";
import { Archive, unpack } from "../../drivers/containers/transfer.ts";
import { nameOfCopy } from "../../model/containers/node-data.ts";
import type { NodeData, NodeDataCopy } from "../../model/containers/node-data.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";
import { nodeDataOfContainers } from "../admission/node-data.ts";
import type { Controller } from "../controllers/contract.ts";
import { callNode } from "../peers/rpc.ts";

/** Has the data that a container has left on a node follow it to the next one (docs/design/containers.md). */

/** By the id of the data. An offer that was not read to its end is closed by the next one, or with its copy. */
const offers = new Map<string, Archive>();

function withdraw(id: string): void {
  offers.get(id)?.[Symbol.dispose]();
  offers.delete(id);
}

/** @returns the id of an archive; null = this node has no current copy */
export async function offerNodeData(directory: string, wanted: NodeDataCopy): Promise<string | null> {
  const copies = new NodeCopies(directory);
  const copy = await copies.current(wanted);
  if (copy === undefined) return null;
  withdraw(copy.id);
  return offers.set(copy.id, new Archive(copies.pathOf(copy))).get(copy.id)!.id;
}

/** @param sources the members that may have the data */
async function fetchCopy(
  engine: Engine,
  copies: NodeCopies,
  data: NodeData,
  sources: readonly Member[],
  signal: AbortSignal,
): Promise<void> {
  if ((await copies.current(data)) !== undefined) return;
  for (const member of sources) {
    const archive = await callNode(engine, member, "offerContainerData", { id: data.id, version: data.version });
    if (archive === null) continue;
    await unpack({ dataDirectory: copies.directory, source: nameOfCopy(data) }, signal, async () => {
      const answer = await callNode(engine, member, "archivePart", archive);
      if ("problem" in answer) throw new Error(answer.problem);
      return answer.part;
    });
    return;
  }
  await copies.noteUnavailable(data);
}

export function containerData(self: NodeId, directory: string, engine: Engine): Controller {
  const copies = new NodeCopies(directory);
  const awaited = (state: ClusterState) => nodeDataOfContainers(state).filter(({ startsOn }) => startsOn === self);
  return {
    name: "transfer of containers' data",
    runsOn: "member",
    everyMs: 2_000,
    wakesOn: (state) => awaited(state).length,
    async reconcile({ state, members, start }) {
      const all = nodeDataOfContainers(state);
      // Only a node of this release leaves such data, so it knows the call at any functional level.
      // The machine may have left and joined again, and another may have got its id. So the others are asked too.
      const sourcesOf = (holder: NodeId | undefined): Member[] =>
        holder !== undefined && !members.some(({ node }) => node === holder)
          ? []
          : members
              .filter(({ node }) => node !== self)
              .toSorted((one, other) => Number(other.node === holder) - Number(one.node === holder));
      // After a planned stop, the start waits for the node that has the data. After its failure, it does without.
      const due = awaited(state).filter(
        ({ data, holder }) => !data.isStopped || holder === undefined || members.some(({ node }) => node === holder),
      );
      // One at a time, because they share the place for unfinished copies.
      if (due.length > 0)
        start("fetch", async (signal) => {
          const failures: unknown[] = [];
          for (const { data, holder } of due)
            await fetchCopy(engine, copies, data, sourcesOf(holder), signal).catch((error) => failures.push(error));
          if (failures.length > 0) throw failures[0];
        });
      for (const { data, startsOn } of all) {
        if (startsOn === null) withdraw(data.id);
        await copies.removeOlder(data);
      }
    },
  };
}
