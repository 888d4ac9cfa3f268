import { session } from "../../data/session.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { NodeTable } from "../../parts/NodeTable.tsx";

export function List() {
  return (
    <>
      <Toolbar kinds={["node"]} />
      <NodeTable />
      {session.value?.isOnOneMachine === true && (
        <p class="quiet">
          This cluster runs on a single machine, so you cannot add a node or a witness. To build a cluster of several
          machines, run this on the first one: <CommandLine line="muster cluster create NAME" />
        </p>
      )}
    </>
  );
}
