import type { HealthLine, RiskLine } from "../../../model/health.ts";
import { actionFrom, chosen, labelOf, mayRun } from "../../data/actions.ts";
import { fromCluster } from "../../data/clock.ts";
import { nodes, roles } from "../../data/live.ts";
import { Age } from "../../parts/Age.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { NodeLink, RoleLink } from "../../parts/links.tsx";
import { StateMark } from "../../parts/StateMark.tsx";

interface Props {
  readonly title: string;
  readonly lines: readonly (HealthLine & Partial<Pick<RiskLine, "accept">>)[];
}

/** What is wrong, each with what helps: a button where one click is enough, and the line to paste. */
export function Lines({ title, lines }: Props) {
  if (lines.length === 0) return null;
  return (
    <section>
      <h2>{title}</h2>
      <ul class="problems">
        {lines.map((line) => (
          <li key={line.text}>
            <Line line={line} />
          </li>
        ))}
      </ul>
    </section>
  );
}

function Line({ line: { text, command, accept } }: { readonly line: Props["lines"][number] }) {
  const [, kind, name = "", rest = text] = /^(Role|Node) (.+?) is (.+)$/s.exec(text) ?? [];
  const about = (kind === "Role" ? roles : nodes).value.find((one) => one.name === name);
  // What it wrote says why it failed; with that mended, it is to be started.
  const start = kind === "Role" && about?.state === "Failed" ? { name: "role start", subject: name } : null;
  const action = (command === null ? null : actionFrom(command)) ?? start;
  const isOffered = action !== null && mayRun(action.name, kind === "Role" ? name : null);
  return (
    <>
      <div class="what">
        {about === undefined ? (
          text
        ) : (
          <>
            <StateMark state={about.state} isBare />
            <span>
              <strong>{kind === "Role" ? <RoleLink name={name} /> : <NodeLink name={name} />}</strong> is {rest}{" "}
              <span class="quiet">
                <Age atMs={fromCluster(about.sinceMs)} />
              </span>
            </span>
          </>
        )}
      </div>
      {command !== null && (
        <div class="helps">
          {isOffered && (
            <button type="button" class="primary" onClick={() => (chosen.value = action)}>
              {labelOf(action.name)}
            </button>
          )}
          <CommandLine line={command} />
        </div>
      )}
      {accept !== undefined && (
        <details>
          <summary>Accept this risk</summary>
          <CommandLine line={accept} />
        </details>
      )}
    </>
  );
}
