import { useEffect, useState } from "preact/hooks";
import type { Plan } from "../../../model/explanations.ts";
import type { OverviewNode } from "../../../model/overview.ts";
import type { PageProps } from "../../app/page.ts";
import { place, setQuery } from "../../app/router.ts";
import { nodes, overview, roles } from "../../data/live.ts";
import { rehearse } from "../../data/rehearsal.ts";
import { Find, isFound } from "../../parts/Find.tsx";
import { Picture } from "../../parts/Picture.tsx";
import { RoleTable } from "../../parts/RoleTable.tsx";
import { NOWHERE, placed, placedAfter, siteOf } from "./places.ts";
import { Tile } from "./Tile.tsx";
import { Verdict } from "./Verdict.tsx";

/** More of them are squares without names. */
const NAMED_MAX = 150;

/** Every role at its node, by site; and where all would be without some nodes. */
export function View({ query }: PageProps) {
  const out = pulledOut();
  const find = query["find"] ?? "";
  const { plan, problem } = usePlan(out);
  const all = roles.value;
  const where = plan === null ? placed.value : placedAfter(placed.value, plan);
  const shown = find === "" ? all : all.filter(({ name, state, node, reason }) => isFound([name, state, node, reason]));
  const sites = Map.groupBy(nodes.value, siteOf);
  const common = { find, hasNames: all.length <= NAMED_MAX, onPull: pull };
  const tile = (node: OverviewNode) => (
    <Tile key={node.id} node={node} roles={where.get(node.name) ?? []} isOut={out.includes(node.name)} {...common} />
  );
  const nowhere = where.get(NOWHERE) ?? [];
  const picture = (
    <>
      {out.length > 0 && <Verdict out={out} plan={plan} problem={problem} />}
      {nowhere.length > 0 && (
        <div class="tiles">
          <Tile node={null} roles={nowhere} isOut={false} {...common} />
        </div>
      )}
      {[...sites].map(([site, own]) => (
        <div key={site}>
          {site !== "" && <h2>{site}</h2>}
          <div class="tiles">{own.map(tile)}</div>
        </div>
      ))}
    </>
  );
  return (
    <Picture
      label="Roles by node"
      find={<Find label="Find roles" shown={shown.length} all={all.length} />}
      table={<RoleTable roles={shown} empty="No roles found." hasFind={false} />}
    >
      {picture}
    </Picture>
  );
}

function pulledOut(): string[] {
  return (place.value.query["without"] ?? "")
    .split(",")
    .filter((name) => nodes.value.some((node) => node.name === name));
}

/** Pulls a node out, or puts it back. */
function pull(name: string): void {
  const out = pulledOut();
  const next = out.includes(name) ? out.filter((one) => one !== name) : [...out, name];
  setQuery({ without: next.join(",") || undefined });
}

/** Worked out again whenever the cluster has changed: a plan for yesterday's state is none. */
function usePlan(out: readonly string[]): { readonly plan: Plan | null; readonly problem: string | null } {
  const [result, setResult] = useState<{ readonly plan: Plan | null; readonly problem: string | null }>({
    plan: null,
    problem: null,
  });
  const names = out.join(",");
  const at = names === "" ? "" : (overview.value?.at ?? "");
  useEffect(() => {
    let isOver = false;
    const settle = (plan: Plan | null, problem: string | null): void => void (isOver || setResult({ plan, problem }));
    if (names === "") settle(null, null);
    else
      rehearse(at, [{ what: "nodesDown", nodes: names.split(",") }]).then(
        (plan) => settle(plan, null),
        (error: Error) => settle(null, error.message),
      );
    return () => void (isOver = true);
  }, [names, at]);
  return names === "" ? { plan: null, problem: null } : result;
}
