import type { ExplainedNode, Explanation } from "../../../model/explanations.ts";
import type { OverviewRole } from "../../../model/overview.ts";
import { shownState } from "../../../model/status/conditions.ts";
import { useAnswer } from "../../data/answers.ts";
import type { Answered } from "../../data/answers.ts";
import { fromCluster } from "../../data/clock.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Age } from "../../parts/Age.tsx";
import { Card, Sentences } from "../../parts/Card.tsx";
import { linkColumn } from "../../parts/columns.tsx";
import { Links } from "../../parts/links.tsx";
import { nodesOf } from "../../parts/RoleTable.tsx";
import { Badge } from "../../parts/StateMark.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

/** Why a role is where it is. Virtual machines show the same. */

export function useWhy(role: string): Answered<Explanation> {
  return useAnswer("role why", role, { on: ["role", "resource", "node", "rule", "order"] });
}

export function Where({ role }: { readonly role: OverviewRole }) {
  const nodes = nodesOf(role);
  return (
    <>
      {nodes.length > 0 && (
        <>
          on <Links kind="node" names={nodes} />{" "}
        </>
      )}
      for <Age atMs={fromCluster(role.sinceMs)} isLength />
      {role.movingTo !== null && `, moving to ${role.movingTo}`}
      {role.isOnHold && ", on hold"}
    </>
  );
}

export function Status({ why }: { readonly why: Answered<Explanation> }) {
  if (why.value === null) return <Waiting of={why} />;
  const { summary, command } = why.value;
  return <Summary state={shownState(why.value)} text={summary} command={command} />;
}

/** For each node, why it can or cannot have the role. */
export function Placement({ why: { value: why }, verb = "Move" }: { why: Answered<Explanation>; verb?: string }) {
  if (why === null) return <div />;
  const { group: role, ownerNode, nodes, whatWouldChangeIt } = why;
  const wordOf = ({ isOwner, canHost }: ExplainedNode): string => (isOwner ? "Owner" : canHost ? "Yes" : "No");
  const move = ({ node, canHost, isOwner }: ExplainedNode) => {
    const choice = { name: "role move", subjects: [role], values: { to: node }, label: verb };
    const isPossible = ownerNode !== null && canHost && !isOwner;
    return isPossible && <ActionButton choice={choice} text={`${verb} to ${node}`} variant="small" role={role} />;
  };
  return (
    <Card title="Where it can run">
      <Table<ExplainedNode>
        name="Nodes"
        rows={nodes}
        keyOf={({ node }) => node}
        empty="The cluster has no nodes."
        isPart
        columns={[
          linkColumn("Node", "node", ({ node }) => node),
          {
            name: "Can host",
            isMinor: true,
            value: wordOf,
            cell: (one) => <Badge variant={one.isOwner || one.canHost ? "good" : "warn"} word={wordOf(one)} />,
          },
          { name: "Reason", value: ({ reason }) => reason, isWide: true },
          { name: verb, isAction: true, value: () => "", cell: move },
        ]}
      />
      {whatWouldChangeIt.length > 0 && <h3>What would change this</h3>}
      <Sentences of={whatWouldChangeIt} />
    </Card>
  );
}
