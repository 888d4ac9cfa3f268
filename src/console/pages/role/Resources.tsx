import type { ResourceView } from "../../../model/views.ts";
import { useFresh } from "../../data/answers.ts";
import { ask } from "../../data/api.ts";
import { Actions } from "../../parts/Actions.tsx";
import { Picture } from "../../parts/Picture.tsx";
import { StateMark } from "../../parts/StateMark.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

const columns: readonly Column<ResourceView>[] = [
  { name: "Resource", value: ({ name }) => name },
  { name: "State", value: ({ state }) => state, cell: ({ state }) => <StateMark state={state} /> },
  { name: "Type", value: ({ type }) => type, isMinor: true },
  { name: "Needs", value: ({ dependency }) => dependency },
];

async function resourcesOf(role: string): Promise<readonly ResourceView[]> {
  const { resources } = await ask("role show", role);
  return Promise.all(resources.map((name) => ask("resource show", name)));
}

/** The names in "[a] and ([b] or [c])". */
function needsOf({ dependency }: ResourceView): string[] {
  return [...dependency.matchAll(/\[([^\]]+)\]/g)].map(([, name]) => name!);
}

/** As a tree: below each resource stands what it needs, which is started first. */
export function Resources({ role }: { readonly role: string }) {
  const answer = useFresh(() => resourcesOf(role), `resources ${role}`, ["resource", "role"]);
  const { value } = answer.value;
  if (value === null) return <Waiting of={answer.value} />;
  if (value.length === 0) return <p class="quiet">It has no resources yet.</p>;
  const needed = new Set(value.flatMap(needsOf));
  const top = value.filter(({ name }) => !needed.has(name));
  const table = (
    <Table name="Resources" rows={value} keyOf={({ id }) => id} columns={columns} empty="" hasFind={false} />
  );
  return (
    <Picture label="Resources" table={table}>
      <Branch role={role} all={value} names={top.map(({ name }) => name)} />
    </Picture>
  );
}

interface BranchProps {
  readonly role: string;
  readonly all: readonly ResourceView[];
  readonly names: readonly string[];
}

function Branch({ role, all, names }: BranchProps) {
  const resources = names.flatMap((name) => all.filter((one) => one.name === name));
  return (
    <ul class="tree">
      {resources.map((one) => (
        <li key={one.id}>
          <div class="leaf">
            <StateMark state={one.state} isBare />
            <span>
              <strong>{one.name}</strong> <span class="quiet">{one.type}</span>
              {one.state !== "Online" && <span class="why">{one.reason.text}</span>}
            </span>
            <Actions
              noun="resource"
              name={one.name}
              within={role}
              of={{ state: one.state, isOnHold: one.properties["OnHold"] === 1 }}
              most={0}
            />
          </div>
          {needsOf(one).length > 0 && <Branch role={role} all={all} names={needsOf(one)} />}
        </li>
      ))}
    </ul>
  );
}
