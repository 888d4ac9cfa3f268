import type { NodeAnswer } from "../../../client/queries.ts";
import type { Plan } from "../../../model/explanations.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer, useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { fromCluster } from "../../data/clock.ts";
import { nodes, roles } from "../../data/live.ts";
import { Actions } from "../../parts/Actions.tsx";
import { Age } from "../../parts/Age.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Events } from "../../parts/Events.tsx";
import { PlanView } from "../../parts/PlanView.tsx";
import { StateMark } from "../../parts/StateMark.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { OwnRoles } from "./OwnRoles.tsx";

/** What a node has and how it is; and whether it can be taken down. */
export function View({ params }: PageProps) {
  const name = params["node"]!;
  const answer = useAnswer("node show", name, ["node", "role", "network", "site"]);
  const why = useAnswer("node why", name, ["node"]);
  const node = answer.value.value;
  const live = nodes.value.find((one) => one.name === name);
  if (node === null || live === undefined) return <Waiting of={answer.value} />;
  const own = roles.value.filter((role) => role.node === name || role.instances.some((one) => one.node === name));
  return (
    <>
      <div class="headline">
        <StateMark state={live.state} />
        <span class="quiet">
          for <Age atMs={fromCluster(live.sinceMs)} isLength />
        </span>
        {live.drainStatus === "InProgress" && <span class="warn">draining</span>}
        <Actions noun="node" name={name} within={null} of={live} />
      </div>
      <p class="answer">{why.value.value?.summary ?? live.reason}</p>
      {live.command !== null && <CommandLine line={live.command} />}
      <div class="columns">
        <section>
          <h2>Roles on this node</h2>
          <OwnRoles roles={own} />
          {live.state === "Up" && <IfLost node={name} />}
        </section>
        <section>
          <h2>Details</h2>
          <Facts node={node} />
          <h2>Recent events</h2>
          <Events node={name} most={8} />
        </section>
      </div>
    </>
  );
}

/** The cluster's own answer, worked out again whenever something has changed. */
function IfLost({ node }: { readonly node: string }) {
  const steps = [{ what: "nodeDown", node }];
  const answer = useFresh(() => call<Plan>("POST", "/what-if", { body: { steps } }), `lost ${node}`, [
    "node",
    "role",
    "quorum",
    "resource",
  ]);
  const plan = answer.value.value;
  const stays =
    plan?.groups.filter(
      ({ before, after, isAnyway }) => isAnyway !== true && before !== "Offline" && after !== "Online",
    ) ?? [];
  const isSafe = plan !== null && !plan.stopped && stays.length === 0;
  return (
    <>
      <h2>If it goes down now</h2>
      {plan === null ? (
        <Waiting of={answer.value} />
      ) : (
        <>
          {!isSafe ? (
            <p class="refusal">Some roles would stop.</p>
          ) : plan.unchecked === undefined ? (
            <p class="good">All roles would keep running: it is safe to take this node down.</p>
          ) : (
            <p class="warn">It is not checked yet whether {plan.unchecked.join(", ")} can start the roles.</p>
          )}
          <PlanView plan={plan} />
        </>
      )}
    </>
  );
}

const MIB = 1_048_576;

function Facts({ node: { information, addresses, faultDomain, properties } }: { readonly node: NodeAnswer }) {
  const facts: readonly (readonly [string, string])[] = [
    ["Location", faultDomain.length === 0 ? "no site" : faultDomain.map((one) => one.replace(":", " ")).join(", ")],
    ["Addresses", addresses.length === 0 ? "this machine" : addresses.join(", ")],
    ["Vote", properties["DynamicWeight"] === 1 ? "yes" : "none at present"],
    ...(information === null
      ? ([["Service", "not responding"]] as const)
      : ([
          ["Version", information.version],
          ["Service", `process ${information.processId}, ${Math.round(information.memoryBytes / MIB)} MiB`],
          ["Watchdog", information.watchdog?.problem ?? information.watchdog?.device ?? "none"],
        ] as const)),
  ];
  return (
    <dl class="pairs">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
