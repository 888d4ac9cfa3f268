import type { HealthLine, HealthView, RiskLine } from "../../../model/health.ts";
import { useAnswer } from "../../data/answers.ts";
import { fromCluster } from "../../data/clock.ts";
import { allRoles, nodes } from "../../data/live.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Age } from "../../parts/Age.tsx";
import { Card } from "../../parts/Card.tsx";
import { Fix } from "../../parts/Fix.tsx";
import { Link } from "../../parts/links.tsx";
import { StateIcon } from "../../parts/StateMark.tsx";
import type { Variant } from "../../parts/StateMark.tsx";

/** More are counted. The lists of roles and nodes have them all. */
const SHOWN_MAX = 20;

type Line = HealthLine & Partial<Pick<RiskLine, "accept">>;

/** Problems, risks and maintenance, worst first. */
export function Problems({ health }: { readonly health: HealthView }) {
  const { broken, risks, maintenance, standby, singlePoints = [] } = health;
  return (
    <>
      <Lines title="Problems" variant="bad" lines={broken} />
      <Lines title="At risk" variant="warn" lines={risks} />
      <Lines title="In maintenance" variant="off" lines={maintenance} />
      <Lines title="Standby" variant="off" lines={standby === undefined ? [] : [standby]} />
      <Lines
        title="Depends on shared storage"
        variant="off"
        lines={singlePoints.map(({ text }) => ({ text, command: null }))}
      />
    </>
  );
}

function Lines({ title, variant, lines }: { title: string; variant: Variant; lines: readonly Line[] }) {
  if (lines.length === 0) return null;
  return (
    <Card title={title}>
      <ul class="problems">
        {lines.slice(0, SHOWN_MAX).map((line) => (
          <li key={line.text}>
            <StateIcon variant={variant} />
            <Problem line={line} />
          </li>
        ))}
      </ul>
      {lines.length > SHOWN_MAX && <p class="quiet">and {lines.length - SHOWN_MAX} more</p>}
    </Card>
  );
}

function Problem({ line: { text, command, accept, about: subject } }: { readonly line: Line }) {
  const { kind, name = "", state } = subject ?? {};
  const about = (kind === "role" ? allRoles : nodes).value.find((one) => one.name === name);
  // The role's log shows why it failed. Once the cause is fixed, the role has to be started.
  const needsStart = kind === "role" && about?.state === "Failed";
  return (
    <div>
      <p>
        {about === undefined ? (
          text
        ) : (
          <>
            <strong>
              {kind === "role" ? "Role" : "Node"} <Link kind={kind!} name={name} />
            </strong>{" "}
            is {state} <Age atMs={fromCluster(about.sinceMs)} />
          </>
        )}
      </p>
      {kind === "node" && about !== undefined && <Remedies node={name} />}
      <div class="actions">
        <Fix command={command} />
        {needsStart && (
          <ActionButton choice={{ name: "role start", subjects: [name] }} text={`Start ${name}`} role={name} />
        )}
        <Fix command={accept ?? null} label="Accept this risk" variant="" />
      </div>
    </div>
  );
}

/** No button can switch a machine on, so the answer is what has to happen there. */
function Remedies({ node }: { readonly node: string }) {
  const why = useAnswer("node why", node, { on: ["node"], restMs: 1_000 }).value;
  return why === null ? null : <p class="quiet">{why.whatWouldChangeIt.join(" ")}</p>;
}
