import { useEffect, useState } from "preact/hooks";
import type { Plan } from "../../../model/explanations.ts";
import type { OverviewNode } from "../../../model/overview.ts";
import type { PageProps } from "../../app/page.ts";
import { place, setQuery } from "../../app/router.ts";
import { useFresh } from "../../data/answers.ts";
import { ask } from "../../data/api.ts";
import { nodes, overview, roles } from "../../data/live.ts";
import { rehearse } from "../../data/rehearsal.ts";
import { Find, isFound } from "../../parts/Find.tsx";
import { markOf } from "../../parts/StateMark.tsx";
import { USAGE_EVERY_MS } from "../../parts/Usage.tsx";
import { NOWHERE, placed, placedAfter, siteOf } from "./places.ts";
import { Tile } from "./Tile.tsx";
import { Verdict } from "./Verdict.tsx";

/** More of them are squares without names. */
const NAMED_MAX = 150;
/** For the meters, every node is asked. */
const METERS_UP_TO = 12;
const NO_ROLES = [] as const;

/** Every role at its node, by site; and where all would be without some nodes. */
export function View({ query }: PageProps) {
  const out = simulated();
  const find = query["find"] ?? "";
  const { plan, problem } = usePlan(out);
  const all = roles.value;
  const where = plan === null ? placed.value : placedAfter(placed.value, plan);
  const shown = find === "" ? all : all.filter(({ name, state, node, reason }) => isFound([name, state, node, reason]));
  const hasNames = all.length <= NAMED_MAX;
  const hasMeters = hasNames && nodes.value.length <= METERS_UP_TO;
  const read = async () => (hasMeters ? ask("usage list") : []);
  const usage = useFresh(read, String(hasMeters), { everyMs: USAGE_EVERY_MS }).value;
  const common = { find, hasNames, onSimulate: simulate };
  const tile = (node: OverviewNode) => (
    <Tile
      key={node.id}
      node={node}
      roles={where.get(node.name) ?? NO_ROLES}
      usage={usage?.find((one) => one.node === node.name)}
      isOut={out.includes(node.name)}
      {...common}
    />
  );
  const nowhere = where.get(NOWHERE) ?? [];
  return (
    <>
      <div class="tools">
        <Find label="Find roles" shown={shown.length} all={all.length} />
        <Legend hasNames={hasNames} isSimulating={out.length > 0} />
      </div>
      {out.length > 0 && <Verdict out={out} plan={plan} problem={problem} />}
      {nowhere.length > 0 && <Tile node={null} roles={nowhere} isOut={false} {...common} />}
      <div class={hasNames ? "map" : "map dense"}>
        {[...Map.groupBy(nodes.value, siteOf)].map(([site, own]) => (
          <div key={site} class={site === "" ? "" : "site"} style={{ "--nodes": own.length }}>
            {site !== "" && <h2>{site}</h2>}
            <div class="tiles">{own.map(tile)}</div>
          </div>
        ))}
      </div>
    </>
  );
}

/** Roles with names have their state in words. */
function Legend({ hasNames, isSimulating }: { readonly hasNames: boolean; readonly isSimulating: boolean }) {
  const states = hasNames ? [] : ["Online", "Pending", "PartialOnline", "Failed", "Offline"].map(markOf);
  return (
    <p class="legend">
      {states.map(({ variant, word }) => (
        <span key={variant}>
          <span class={`mark ${variant}`} /> {word}
        </span>
      ))}
      {isSimulating && (
        <span>
          <span class="mark moved" /> Would move here
        </span>
      )}
    </p>
  );
}

/** The nodes whose failure is simulated. */
function simulated(): string[] {
  return (place.value.query["without"] ?? "")
    .split(",")
    .filter((name) => nodes.value.some((node) => node.name === name));
}

/** Starts or stops simulating the failure of a node. */
function simulate(name: string): void {
  const out = simulated();
  const next = out.includes(name) ? out.filter((one) => one !== name) : [...out, name];
  setQuery({ without: next.join(",") || undefined });
}

/** Calculated again whenever the cluster has changed. */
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
