import type { Plan } from "../../../model/explanations.ts";
import { muster } from "../../../model/text/quote.ts";
import { setQuery } from "../../app/router.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Link } from "../../parts/links.tsx";

interface Props {
  readonly out: readonly string[];
  /** The predicted plan; null = it is being worked out, or cannot be. */
  readonly plan: Plan | null;
  readonly problem: string | null;
}

const NAMED_MAX = 8;

/** Summarizes a simulated failure in one sentence. */
export function Verdict({ out, plan, problem }: Props) {
  return (
    <section class="whatif" aria-live="polite">
      <p>
        <strong>
          What if {out.join(" and ")} {out.length === 1 ? "goes" : "go"} down?
        </strong>{" "}
        {sentence(plan, problem)}
      </p>
      {plan !== null && <Stranded plan={plan} />}
      <p class="actions">
        <CommandLine line={muster`what-if node ${out.join(",")} down`} />{" "}
        <button type="button" onClick={() => setQuery({ without: undefined })}>
          Stop simulation
        </button>
      </p>
    </section>
  );
}

function strandedOf({ groups }: Plan): readonly string[] {
  return groups.filter(({ before, after }) => before === "Online" && after !== "Online").map(({ group }) => group);
}

function sentence(plan: Plan | null, problem: string | null): string {
  if (plan === null) return problem ?? "Calculating…";
  if (plan.stopped) return "The cluster stops: the other nodes have no majority.";
  const moved = plan.groups.filter(({ after, isAnyway }) => after === "Online" && isAnyway !== true).length;
  const moves = moved === 0 ? "No role has to move." : `${moved} ${moved === 1 ? "role moves" : "roles move"}.`;
  const lost = strandedOf(plan).length;
  return lost === 0
    ? `${moves} Everything keeps running.`
    : `${moves} ${lost} ${lost === 1 ? "has" : "have"} nowhere to run:`;
}

function Stranded({ plan }: { readonly plan: Plan }) {
  const names = plan.stopped ? [] : strandedOf(plan);
  if (names.length === 0) return null;
  return (
    <p>
      {names.slice(0, NAMED_MAX).map((name, place) => (
        <span key={name}>
          {place === 0 ? "" : ", "}
          <Link kind="role" name={name} />
        </span>
      ))}
      {names.length > NAMED_MAX && ` and ${names.length - NAMED_MAX} more`}
    </p>
  );
}
