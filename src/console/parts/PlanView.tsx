import type { Plan } from "../../model/explanations.ts";
import { roleLabel } from "../../model/roles/core-roles.ts";
import { StateMark } from "./StateMark.tsx";

/** Limits the preview to a readable length. */
const ROLES_MAX = 12;

/** Shows a plan, worst effects first. */
export function PlanView({ plan }: { readonly plan: Plan }) {
  const { stopped, notes, outages } = plan;
  const groups = plan.groups.filter(({ isAnyway }) => isAnyway !== true);
  const anyway = plan.groups.length - groups.length;
  const isServed = (state: string | null): boolean => state === "Online" || state === "PartialOnline";
  const lost = groups.filter(({ before, after }) => isServed(before) && !isServed(after));
  const others = groups.filter((one) => !lost.includes(one));
  const shown = [...lost, ...others].slice(0, ROLES_MAX);
  return (
    <>
      {stopped && <p class="refusal">The cluster would stop: no set of nodes would have a majority.</p>}
      {groups.length === 0 && !stopped && <p>No role would be moved, started or stopped.</p>}
      <ul class="plan">
        {shown.map(({ group, before, after, ownerNode }) => {
          const move = plan.moves.findLast((one) => one.group === group);
          return (
            <li key={group}>
              <StateMark state={before === "Failed" ? "Pending" : (after ?? "Offline")} isBare />
              <strong>{roleLabel(group)}</strong>
              <span>
                {after === null
                  ? "would be deleted"
                  : before === "Failed" && ownerNode !== null
                    ? `would be retried on ${ownerNode}`
                    : placeText(move?.from ?? null, ownerNode, after)}
              </span>
            </li>
          );
        })}
      </ul>
      {groups.length > shown.length && <p class="quiet">and {groups.length - shown.length} more</p>}
      {anyway > 0 && (
        <p class="quiet">
          Not listed: {anyway === 1 ? "1 role that is" : `${anyway} roles that are`} due to change in any case.
        </p>
      )}
      {outages.slice(0, ROLES_MAX).map(({ group, text }) => (
        <p key={group}>
          Clients of <strong>{roleLabel(group)}</strong> wait. {text}
        </p>
      ))}
      {outages.length > ROLES_MAX && <p class="quiet">and those of {outages.length - ROLES_MAX} more</p>}
      {[...Map.groupBy(plan.moves, ({ how }) => how)].slice(0, ROLES_MAX).map(
        ([how, moves]) =>
          how !== undefined && (
            <p key={how}>
              <strong>{namesOf(moves)}</strong>: {how}
            </p>
          ),
      )}
      {notes.map((note) => (
        <p key={note} class="quiet">
          {note}
        </p>
      ))}
    </>
  );
}

function placeText(from: string | null, to: string | null, state: string): string {
  if (to === null) return from === null ? `${state.toLowerCase()}` : `${state.toLowerCase()}: no node could host it`;
  return from === null || from === to ? `${state.toLowerCase()} on ${to}` : `${from} → ${to}`;
}

function namesOf(moves: Plan["moves"]): string {
  const names = [...new Set(moves.map(({ group }) => group))];
  const more = names.length - ROLES_MAX;
  return `${names.slice(0, ROLES_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
