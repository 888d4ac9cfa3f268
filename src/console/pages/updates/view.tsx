import { RefreshCw } from "lucide-preact";
import { guestLines, hasTurn, UPDATE_TURN_PHASES } from "../../../model/updates/records.ts";
import type { NodeUpdateView, UpdateRunSummary, UpdateRunView } from "../../../model/updates/records.ts";
import type { PageProps } from "../../app/page.ts";
import { setQuery } from "../../app/router.ts";
import { useFresh } from "../../data/answers.ts";
import { ask } from "../../data/api.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts, Sentences } from "../../parts/Card.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Meter } from "../../parts/Meter.tsx";
import { clockText, momentText } from "../../parts/moments.ts";
import { Badge, StateMark } from "../../parts/StateMark.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

const EVERY_MS = 1_500;

async function read(chosen: string | undefined) {
  const [runs, status] = await Promise.all([ask("update list"), ask("update status")]);
  const id = chosen ?? runs.at(-1)?.id.toString();
  return { runs, status, run: id === undefined ? null : await ask("update report", id) };
}

const titleOf = ({ isPreview, beganAtWallMs, status }: UpdateRunSummary): string =>
  `${isPreview ? "Scan" : "Update run"} of ${momentText(beganAtWallMs)}: ${status}`;

/** The latest update run or scan, or an earlier one, node by node. */
export function List({ query }: PageProps) {
  const answer = useFresh(() => read(query["run"]), query["run"] ?? "", { everyMs: EVERY_MS });
  if (answer.value === null) return <Waiting of={answer} />;
  const { runs, status, run } = answer.value;
  const next = status.nextRunAtWallMs;
  return (
    <>
      <Toolbar kinds={["update"]} of={{ exists: runs.some((one) => one.status === "running") }} />
      {run === null ? (
        <Empty icon={RefreshCw} title="No update run yet" next={{ name: "update scan" }}>
          A run updates the nodes one after the other, while their roles run on the others. A scan shows what it would
          install.
        </Empty>
      ) : (
        <>
          <div class="tools">
            <select aria-label="Run" value={run.id} onChange={(event) => setQuery({ run: event.currentTarget.value })}>
              {runs.toReversed().map((one) => (
                <option key={one.id} value={one.id}>
                  {titleOf(one)}
                </option>
              ))}
            </select>
            <span class="quiet">{next === null ? "No run is scheduled." : `Next run: ${momentText(next)}`}</span>
          </div>
          <Run run={run} />
        </>
      )}
    </>
  );
}

function Run({ run: { status, result, stop, nodes } }: { readonly run: UpdateRunView }) {
  const turn = nodes.find(({ phase }) => hasTurn(phase));
  const progress =
    stop?.why ?? (turn === undefined ? "The nodes are being scanned." : `${turn.name} is being updated.`);
  return (
    <>
      <Summary state={status} text={status === "running" ? progress : result} />
      <Card title="Nodes">
        {nodes.map((node) => (
          <Node key={node.name} node={node} />
        ))}
      </Card>
    </>
  );
}

function Phase({ node: { name, phase } }: { readonly node: NodeUpdateView }) {
  if (phase === "Waiting") return <Badge variant="off" word="Waiting" />;
  if (phase === "Scanning") return <Badge variant="busy" word="Scanning" />;
  if (!hasTurn(phase)) return <StateMark state={phase} />;
  const fraction = (UPDATE_TURN_PHASES as readonly string[]).indexOf(phase) / UPDATE_TURN_PHASES.length;
  return (
    <>
      <Meter name={`Progress of ${name}`} fraction={fraction} text="" isProgress />
      <Badge variant={phase === "Interrupted" ? "warn" : "busy"} word={phase} />
    </>
  );
}

function Node({ node }: { readonly node: NodeUpdateView }) {
  const { name, phase, installed, installedCount, pending, pendingCount, restarts, restarted, places } = node;
  const [packages, count] = installedCount > 0 ? [installed, installedCount] : [pending, pendingCount];
  const counted = `${count} ${count === 1 ? "update" : "updates"} ${installedCount > 0 ? "installed" : "pending"}`;
  return (
    <details class="entry" open={hasTurn(phase) || phase === "Failed" || phase === "Scanned"}>
      <summary>
        <span>
          <strong>{name}</strong> {count > 0 && <span class="quiet">{counted}</span>}
        </span>
        <Phase node={node} />
      </summary>
      <Facts
        of={[
          ["Note", node.note],
          ["Waiting", node.waitsFor],
          ["Last output", node.activity && <code key="activity">{node.activity}</code>],
          ["Needs a restart", restarts.reboot ?? restarts.service],
          ["Restarted", restarted && (restarted === "reboot" ? "The machine" : "The Cluster Service")],
          ["Roles meanwhile", places.map((one) => `${one.role} ${one.node ? `on ${one.node}` : "stops"}`).join(", ")],
          ["Steps", node.history.map((one) => `${clockText(one.atWallMs)} ${one.phase}`).join(" → ")],
        ]}
      />
      <Sentences of={[...guestLines(places), ...node.warnings]} />
      <Table
        name={`Packages of ${name}`}
        rows={packages}
        keyOf={(one) => one.name}
        isPart
        empty={null}
        columns={[
          { name: "Package", value: (one) => one.name },
          { name: "From", value: ({ from }) => from ?? "–", isMinor: true },
          { name: "To", value: ({ to }) => to },
        ]}
      />
      {count > packages.length && <p class="quiet">and {count - packages.length} more</p>}
    </details>
  );
}
