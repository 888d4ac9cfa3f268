import type { ExplainedNode, Explanation } from "../../../model/explanations.ts";
import type { PageProps } from "../../app/page.ts";
import { chosen, mayRun } from "../../data/actions.ts";
import { useAnswer } from "../../data/answers.ts";
import { fromCluster } from "../../data/clock.ts";
import { roles } from "../../data/live.ts";
import { Actions } from "../../parts/Actions.tsx";
import { Age } from "../../parts/Age.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Events } from "../../parts/Events.tsx";
import { NodeLink } from "../../parts/links.tsx";
import { StateMark } from "../../parts/StateMark.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { Output } from "./Output.tsx";
import { Resources } from "./Resources.tsx";

/** Why a role is where and how it is, what it is made of, and what can be done with it. */
export function View({ params }: PageProps) {
  const name = params["role"]!;
  const answer = useAnswer("role why", name, ["role", "resource", "node", "rule", "order"]);
  const why = answer.value.value;
  const live = roles.value.find((one) => one.name === name);
  if (why === null) return <Waiting of={answer.value} />;
  return (
    <>
      <div class="headline">
        <StateMark state={live?.state ?? why.state} />
        {why.ownerNode !== null && (
          <span>
            on <NodeLink name={why.ownerNode} />
          </span>
        )}
        <span class="quiet">
          for <Age atMs={fromCluster(why.sinceMs)} isLength />
        </span>
        {live !== undefined && <Actions noun="role" name={name} within={name} of={live} />}
      </div>
      <p class="answer">{why.summary}</p>
      {why.command !== null && <CommandLine line={why.command} />}
      <div class="columns">
        <section>
          <h2>Where it can run</h2>
          <WhyNodes role={name} why={why} />
          <h2>What would change this</h2>
          <ul class="facts">
            {why.whatWouldChangeIt.map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </section>
        <section>
          <h2>Resources</h2>
          <Resources role={name} />
          <h2>Recent events</h2>
          <Events group={name} most={8} />
          <Output role={name} />
        </section>
      </div>
    </>
  );
}

function WhyNodes({ role, why }: { readonly role: string; readonly why: Explanation }) {
  const isMovable = why.ownerNode !== null && mayRun("role move", role);
  const move = ({ node }: ExplainedNode) => (
    <button
      type="button"
      class="small"
      onClick={() => (chosen.value = { name: "role move", subject: role, fields: { node } })}
    >
      Move here
      <span class="unseen">
        : {role} to {node}
      </span>
    </button>
  );
  return (
    <Table
      name="Nodes"
      rows={why.nodes}
      keyOf={({ node }) => node}
      empty="The cluster has no nodes."
      columns={[
        { name: "Node", value: ({ node }) => node, cell: ({ node }) => <NodeLink name={node} /> },
        {
          name: "Can host",
          isMinor: true,
          value: ({ isOwner, canHost }) => (isOwner ? "owner" : canHost ? "yes" : "no"),
          cell: ({ isOwner, canHost }) => (
            <span class={isOwner || canHost ? "good" : "warn"}>{isOwner ? "owner" : canHost ? "yes" : "no"}</span>
          ),
        },
        { name: "Why", value: ({ reason }) => reason },
        {
          name: "Move",
          isAction: true,
          value: () => "",
          cell: (one) => (isMovable && one.canHost && !one.isOwner ? move(one) : null),
        },
      ]}
    />
  );
}
