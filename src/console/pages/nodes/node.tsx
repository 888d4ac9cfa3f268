import type { NodeAnswer } from "../../../client/queries.ts";
import type { OutputLine } from "../../../model/history.ts";
import type { OverviewNode } from "../../../model/overview.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { hostKindText, UNKNOWN_HYPERVISOR } from "../../../model/vms/hypervisors.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer, useFresh } from "../../data/answers.ts";
import { api, call } from "../../data/api.ts";
import { fromCluster } from "../../data/clock.ts";
import { nodes, roles } from "../../data/live.ts";
import { session } from "../../data/session.ts";
import { Age } from "../../parts/Age.tsx";
import { Card, Facts, Sentences } from "../../parts/Card.tsx";
import { RecentEvents } from "../../parts/Events.tsx";
import { LogViewer } from "../../parts/LogViewer.tsx";
import { placeOf } from "../../parts/NodeTable.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { PlanView } from "../../parts/PlanView.tsx";
import { nodesOf, RoleTable } from "../../parts/RoleTable.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Usage } from "../../parts/Usage.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { OtherFailures } from "./OtherFailures.tsx";

const LOG_EVERY_MS = 2_000;

/** How a node is, what it runs, and whether it can be taken down. */
export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("node show", name, { on: ["node", "network", "site"] });
  const node = answer.value;
  const live = nodes.value.find((one) => one.name === node?.name);
  if (node === null || live === undefined) return <Missing kind="node" name={name} of={answer} />;
  const where = (
    <>
      for <Age atMs={fromCluster(live.sinceMs)} isLength />
      {live.drainStatus === "InProgress" && ", draining"}
    </>
  );
  return (
    <ObjectPage
      kind="node"
      subject={live}
      tab={tab}
      where={where}
      logs={session.value?.access === "Full" ? <Log node={node.name} /> : undefined}
      events={{ node: node.name }}
    >
      <Overview node={node} live={live} />
    </ObjectPage>
  );
}

function Overview({ node, live }: { readonly node: NodeAnswer; readonly live: OverviewNode }) {
  const { name } = node;
  const why = useAnswer("node why", name, { on: ["node"] }).value;
  const own = roles.value.filter((role) => nodesOf(role).includes(name));
  return (
    <>
      <Summary state={live.state} text={why?.summary ?? live.reason} command={why?.command ?? live.command} />
      {live.state !== "Down" && <Usage kind="node" name={name} />}
      <div class="columns">
        <div class="stack">
          <Card title="Roles on this node">
            <RoleTable roles={own} empty="No roles run on this node." isPart />
          </Card>
          {live.state === "Up" ? (
            <>
              <IfLost node={name} />
              <OtherFailures node={name} />
            </>
          ) : (
            <Card title="What would change this">
              <Sentences of={why?.whatWouldChangeIt ?? []} />
            </Card>
          )}
        </div>
        <div class="stack">
          <Details node={node} />
          <Card title="Recent events">
            <RecentEvents scope={{ node: name }} most={6} />
          </Card>
        </div>
      </div>
    </>
  );
}

/** The cluster's own answer, calculated again after each change. */
function IfLost({ node }: { readonly node: string }) {
  const on = ["node", "role", "quorum", "resource"] as const;
  const answer = useFresh(() => api.whatIf([{ what: "nodeDown", node }]), node, { on, restMs: 1_000 });
  const plan = answer.value;
  const isHarmed = plan?.groups.some(
    (one) => one.isAnyway !== true && one.before !== "Offline" && one.after !== "Online",
  );
  return (
    <Card title="If it goes down now">
      {plan === null ? (
        <Waiting of={answer} />
      ) : (
        <>
          {plan.stopped || isHarmed ? (
            <Notice variant="bad">Some roles would stop.</Notice>
          ) : plan.unchecked === undefined ? (
            <Notice variant="good">All roles would keep running: it is safe to take this node down.</Notice>
          ) : (
            <Notice variant="warn">
              It is not checked yet whether {plan.unchecked.join(", ")} can start the roles.
            </Notice>
          )}
          <PlanView plan={plan} />
        </>
      )}
    </Card>
  );
}

function Details({ node }: { readonly node: NodeAnswer }) {
  const { information: own, addresses, properties } = node;
  return (
    <Card title="Details">
      <Facts
        of={[
          ["Description", String(properties["Description"] ?? "")],
          ["Site", placeOf(node) || "none"],
          ["Addresses", addresses.join(", ") || "this machine"],
          ["Vote", properties["DynamicWeight"] === 1 ? "yes" : "none at present"],
          ["Version", own?.version],
          ["Service", own === null ? "not responding" : `process ${own.processId}, ${roundedSize(own.memoryBytes)}`],
          ["Machine", hostKindText(String(properties["Hypervisor"] ?? UNKNOWN_HYPERVISOR))],
          ["Fence agent", String(properties["FenceAgent"] || "none")],
          ["Watchdog", own && (own.watchdog?.problem ?? own.watchdog?.device ?? "none")],
        ]}
      />
    </Card>
  );
}

/** The log of the node's Cluster Service. */
function Log({ node }: { readonly node: string }) {
  const read = async () => {
    const lines = await call<readonly OutputLine[]>("GET", `/nodes/${encodeURIComponent(node)}/log`);
    return lines.map((line, position) => ({ ...line, id: position }));
  };
  const { value, refusal } = useFresh(read, node, { everyMs: LOG_EVERY_MS });
  return <LogViewer name={node} lines={value ?? []} note={refusal?.message ?? (value === null ? "Loading…" : "")} />;
}
