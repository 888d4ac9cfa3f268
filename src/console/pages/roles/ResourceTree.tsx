import { shownState } from "../../../model/status/conditions.ts";
import { PHYSICAL_DISK } from "../../../model/storage/disks.ts";
import type { ResourceView } from "../../../model/views.ts";
import { Actions } from "../../parts/Actions.tsx";
import type { Subject } from "../../parts/Actions.tsx";
import { Link } from "../../parts/links.tsx";
import { StateMark } from "../../parts/StateMark.tsx";

/** The names in "[a] and ([b] or [c])". */
export function needsOf({ dependency }: ResourceView): string[] {
  return [...dependency.matchAll(/\[([^\]]+)\]/g)].map(([, name]) => name!);
}

export function resourceSubject({ name, state, group, properties, checkpoints, conditions }: ResourceView): Subject {
  const isOnHold = properties["OnHold"] === 1;
  return { name, state, conditions, role: group, isOnHold, hasCheckpoints: checkpoints !== null };
}

/** Below each resource stands what it depends on, which is started first. */
export function ResourceTree({ resources }: { readonly resources: readonly ResourceView[] }) {
  if (resources.length === 0) return <p class="quiet">It has no resources yet.</p>;
  const needed = new Set(resources.flatMap(needsOf));
  return (
    <>
      <Branch all={resources} names={resources.map(({ name }) => name).filter((name) => !needed.has(name))} />
      {needed.size > 0 && <p class="quiet legend">An indented resource starts before the one above it.</p>}
    </>
  );
}

function Branch({ all, names }: { readonly all: readonly ResourceView[]; readonly names: readonly string[] }) {
  const resources = names.flatMap((name) => all.filter((one) => one.name === name));
  return (
    <ul class="tree">
      {resources.map((one) => (
        <li key={one.id}>
          <div class="leaf">
            <span>
              <Link kind={one.type === PHYSICAL_DISK ? "disk" : "resource"} name={one.name} />{" "}
              <span class="quiet">{one.type}</span>
              {shownState(one) !== "Online" && <span class="reason">{one.reason.text}</span>}
            </span>
            <StateMark state={shownState(one)} />
            <Actions kind="resource" subjects={[resourceSubject(one)]} inRow={0} />
          </div>
          {needsOf(one).length > 0 && <Branch all={all} names={needsOf(one)} />}
        </li>
      ))}
    </ul>
  );
}
