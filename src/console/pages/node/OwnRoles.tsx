import type { OverviewRole } from "../../../model/overview.ts";
import { Find, isFound } from "../../parts/Find.tsx";
import { RoleLink } from "../../parts/links.tsx";
import { Picture } from "../../parts/Picture.tsx";
import { RoleTable } from "../../parts/RoleTable.tsx";
import { StateMark } from "../../parts/StateMark.tsx";

/** The roles of a node: with their reasons, or all at a glance. */
export function OwnRoles({ roles }: { readonly roles: readonly OverviewRole[] }) {
  if (roles.length === 0) return <p class="quiet">No roles run on this node.</p>;
  const shown = roles.filter(({ name, state, reason }) => isFound([name, state, reason]));
  return (
    <Picture
      label="Roles"
      first="table"
      find={<Find label="Find a role" shown={shown.length} all={roles.length} />}
      table={<RoleTable roles={shown} empty="No roles match the filter." hasFind={false} />}
    >
      <ul class="glance">
        {shown.map(({ id, name, state }) => (
          <li key={id}>
            <StateMark state={state} isBare /> <RoleLink name={name} />
          </li>
        ))}
      </ul>
    </Picture>
  );
}
