import { advice, stepLengthMs, stepText } from "../../../model/failovers.ts";
import type { Failover, FailoverStep } from "../../../model/failovers.ts";
import type { PageProps } from "../../app/page.ts";
import { hrefOf } from "../../app/router.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { momentText, spanText } from "../../parts/moments.ts";
import { Picture } from "../../parts/Picture.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { totalText, Waterfall } from "../../parts/Waterfall.tsx";

const columns: readonly Column<FailoverStep>[] = [
  { name: "Step", value: stepText },
  {
    name: "Started",
    value: ({ fromMs }) => fromMs ?? 0,
    cell: ({ fromMs }) => (fromMs === null ? "not known" : momentText(fromMs)),
  },
  { name: "Duration", value: (step) => stepLengthMs(step) ?? -1, cell: (step) => spanText(stepLengthMs(step)) },
];

/** One failover or move. Its address can be sent to a colleague. */
export function View({ params: { id = "" } }: PageProps) {
  const answer = useFresh(() => call<readonly Failover[]>("GET", "/failovers", { query: { id } }), id, ["role"]).value;
  if (answer.value === null) return <Waiting of={answer} />;
  const [failover] = answer.value;
  if (failover === undefined)
    return <p>No reachable node has a record of this failover. Events are kept for 92 days.</p>;
  const { role, from, to, decidedMs, text, steps } = failover;
  const around = hrefOf("/timeline", { range: "15min", until: String(decidedMs + 300_000), at: String(decidedMs) });
  return (
    <>
      <p class="verdict">{text}</p>
      <dl class="about">
        <dt>Role</dt>
        <dd>
          <a href={`/roles/${encodeURIComponent(role)}`}>{role}</a>
        </dd>
        <dt>Moved</dt>
        <dd>
          {from ?? "not known"} → {to ?? "no node"}
        </dd>
        <dt>Decided</dt>
        <dd>
          {momentText(decidedMs)} (<a href={around}>what else happened then</a>)
        </dd>
        <dt>Downtime</dt>
        <dd>
          <strong>{totalText(failover)}</strong>
        </dd>
      </dl>
      <Picture
        label="Where the time went"
        find={null}
        table={
          <Table
            name="Steps"
            rows={steps}
            keyOf={(step) => `${stepText(step)} ${step.fromMs}`}
            columns={columns}
            empty="Nothing had to be stopped or started."
          />
        }
      >
        {steps.length === 0 ? <p>Nothing had to be stopped or started.</p> : <Waterfall failover={failover} />}
      </Picture>
      {advice(failover) !== null && <p>{advice(failover)}</p>}
      <p>
        <CommandLine line={`muster history failovers ${id}`} />
      </p>
    </>
  );
}
