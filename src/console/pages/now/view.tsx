import type { HealthView } from "../../../model/health.ts";
import { useAnswer } from "../../data/answers.ts";
import { nodes, overview, roles } from "../../data/live.ts";
import { Events } from "../../parts/Events.tsx";
import { Problems } from "./Problems.tsx";

const verdicts = {
  broken: { look: "bad", text: "Something is broken" },
  atRisk: { look: "warn", text: "Everything is running, but one more failure would cause an outage" },
  checking: { look: "busy", text: "Everything is running. Checking for risks…" },
  well: { look: "good", text: "Everything is healthy" },
} as const;

/** The worst first, each with the command that helps. */
export function View() {
  const last = overview.value;
  if (last === null) return <p class="quiet">Loading…</p>;
  const { health, cluster } = last;
  const { look, text } = verdicts[health.level];
  return (
    <>
      <p class={`verdict ${look}`}>{text}</p>
      {cluster.hold !== null && cluster.hold.phase !== "over" && (
        <p class="warn">The cluster is on hold: it takes no automatic action. {cluster.hold.why}</p>
      )}
      <Figures />
      <div class="columns">
        <div>
          <Problems health={health} />
          <Calm health={health} />
        </div>
        <section>
          <h2>Recent events</h2>
          <Events most={14} />
        </section>
      </div>
    </>
  );
}

function Figures() {
  const quorum = useAnswer("quorum show", "", ["quorum", "node", "cluster"]).value.value;
  const isKnown = overview.value?.answeredBy.phase === "active";
  const up = nodes.value.filter(({ state }) => state === "Up" || state === "Paused").length;
  const wanted = roles.value.filter(({ wantedState }) => wantedState === "Online");
  const online = wanted.filter(({ state }) => state === "Online").length;
  const losses = quorum?.survives?.oneByOneAtLeast;
  const figures = [
    {
      name: "nodes up",
      value: `${isKnown ? up : "?"} of ${nodes.value.length}`,
      isBad: up < nodes.value.length,
      href: "/map",
    },
    {
      name: "roles online",
      value: `${isKnown ? online : "?"} of ${wanted.length}`,
      isBad: online < wanted.length,
      href: "/map?as=table",
    },
    {
      name: losses === 1 ? "more node can fail" : "more nodes can fail, one at a time",
      value: losses === undefined || !isKnown ? "?" : String(losses),
      isBad: losses === 0 || losses === undefined,
      href: "/votes",
    },
  ];
  return (
    <ul class="figures">
      {figures.map(({ name, value, isBad, href }) => (
        <li key={href + name}>
          <a href={href}>
            <strong class={isBad ? "bad" : ""}>{value}</strong> {name}
          </a>
        </li>
      ))}
    </ul>
  );
}

/** An empty page says why it is empty. */
function Calm({ health: { broken, risks, isChecked, accepted } }: { readonly health: HealthView }) {
  if (broken.length > 0 || risks.length > 0) return null;
  return (
    <section>
      <h2>No problems</h2>
      <p>
        {isChecked && accepted === 0
          ? "All roles are in their intended state, and would survive the failure of any one node."
          : "All roles are in their intended state."}
      </p>
      {accepted > 0 && (
        <p class="quiet">
          {accepted} {accepted === 1 ? "risk was" : "risks were"} accepted.
        </p>
      )}
    </section>
  );
}
