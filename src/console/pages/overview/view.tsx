import type { HealthView } from "../../../model/health.ts";
import { countRoles } from "../../../model/roles/core-roles.ts";
import { useAnswer } from "../../data/answers.ts";
import { nodes, overview, roles } from "../../data/live.ts";
import { session } from "../../data/session.ts";
import { verdict } from "../../data/verdict.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Card } from "../../parts/Card.tsx";
import { RecentEvents } from "../../parts/Events.tsx";
import { NodeTable } from "../../parts/NodeTable.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { OperationTable, useOperations } from "../../parts/Operations.tsx";
import { StateIcon } from "../../parts/StateMark.tsx";
import { Demo } from "./Demo.tsx";
import { MissingSteps } from "./MissingSteps.tsx";
import { Problems } from "./Problems.tsx";

const VERDICTS = {
  broken: { variant: "bad", text: "Something is broken" },
  degraded: { variant: "warn", text: "All roles are running, but not all nodes" },
  atRisk: { variant: "warn", text: "Everything is running, but one more failure would cause an outage" },
  checking: { variant: "busy", text: "Everything is running. Checking for risks…" },
  well: { variant: "good", text: "Everything is healthy" },
  stopped: { variant: "warn", text: "The cluster is stopped" },
} as const;

const START = "muster cluster start";

/** A larger cluster has its nodes on their own page only. */
const NODES_MAX = 12;
const OPERATIONS_EVERY_MS = 4_000;

/** How the cluster is: the worst first, each problem with the button that fixes it. */
export function View() {
  const last = overview.value;
  if (last === null) return <p class="quiet">Loading…</p>;
  const { health, cluster } = last;
  const isOnOneHost = session.value!.isOnOneMachine === true;
  // Every role of a stopped cluster has the same reason, and the same fix.
  const isStopped = health.broken.some(({ command }) => command === START);
  const shown = isStopped ? { ...health, broken: health.broken.filter(({ command }) => command !== START) } : health;
  const { variant, text } = VERDICTS[isStopped ? "stopped" : verdict.value!];
  return (
    <>
      <div class="summary-cards">
        <div class={`card verdict-card ${variant}`}>
          <StateIcon variant={variant} />
          <div>
            <p class="verdict">{text}</p>
            {isStopped ? <ActionButton choice={{ name: "cluster start" }} /> : <p>{detailOf(health)}</p>}
          </div>
        </div>
        <Figures />
      </div>
      {cluster.hold !== null && cluster.hold.phase !== "over" && (
        <Notice variant="warn">
          <span>The cluster is on hold: it takes no automatic action. {cluster.hold.why}</span>
          <ActionButton choice={{ name: "cluster release" }} />
        </Notice>
      )}
      <div class="columns">
        <div class="stack">
          {isOnOneHost && <Demo />}
          <Problems health={shown} />
          <Running />
          {!isOnOneHost && <MissingSteps cluster={cluster.id} />}
          {nodes.value.length <= NODES_MAX && (
            <Card title="Nodes" tools={<a href="/map">Show map</a>}>
              <NodeTable isPart />
            </Card>
          )}
        </div>
        <Card title="Recent events" tools={<a href="/events">All events</a>}>
          <RecentEvents most={10} />
        </Card>
      </div>
    </>
  );
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

function detailOf({ broken, risks, isChecked, accepted }: HealthView): string {
  const counts = [
    broken.length > 0 && counted(broken.length, "problem"),
    risks.length > 0 && counted(risks.length, "risk"),
  ];
  if (counts.some(Boolean)) return `${counts.filter(Boolean).join(" and ")}, listed below.`;
  if (accepted > 0) return `All roles are in their intended state. ${counted(accepted, "risk")} accepted.`;
  return `All roles are in their intended state${isChecked ? ", and would survive the failure of any one node" : ""}.`;
}

function Running() {
  const running = useOperations(OPERATIONS_EVERY_MS).value?.filter(({ status }) => status === "running") ?? [];
  if (running.length === 0) return null;
  return (
    <Card title="In progress" tools={<a href="/operations">All operations</a>}>
      <OperationTable operations={running} empty="" isPart />
    </Card>
  );
}

function Figures() {
  const quorum = useAnswer("quorum show", "", { on: ["quorum", "node", "cluster"] }).value;
  const isKnown = overview.value?.answeredBy.phase === "active";
  const up = nodes.value.filter(({ state }) => state === "Up" || state === "Paused").length;
  const { online, roles: all, missing } = countRoles(roles.value);
  const losses = isKnown ? quorum?.survives?.oneByOneAtLeast : undefined;
  const figures = [
    ["/nodes", `${isKnown ? up : "?"} of ${nodes.value.length}`, "nodes up", up < nodes.value.length && "warn"],
    ["/roles", `${isKnown ? online : "?"} of ${all}`, "roles online", missing > 0 && "bad"],
    [
      "/quorum",
      String(losses ?? "?"),
      `more ${losses === 1 ? "node" : "nodes"} can fail without loss of quorum`,
      losses === 0 && "warn",
    ],
  ] as const;
  return (
    <>
      {figures.map(([href, value, name, variant]) => (
        <a key={href} href={href} class="card figure">
          <strong class={variant || ""}>{value}</strong> {name}
        </a>
      ))}
    </>
  );
}
