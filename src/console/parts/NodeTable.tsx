import type { OverviewNode } from "../../model/overview.ts";
import { useAnswer } from "../data/answers.ts";
import { fromCluster } from "../data/clock.ts";
import { nodes, roles } from "../data/live.ts";
import { Age } from "./Age.tsx";
import { nameColumn, stateColumn } from "./columns.tsx";
import { Meter } from "./Meter.tsx";
import { nodesOf } from "./RoleTable.tsx";
import { Table } from "./Table.tsx";
import type { Column } from "./Table.tsx";
import { NODE_FIGURES, USAGE_EVERY_MS } from "./Usage.tsx";

/** "Berlin, Rack 4" */
export function placeOf({ faultDomain }: Pick<OverviewNode, "faultDomain">): string {
  return faultDomain.map((one) => one.replace(/^\w+:/, "")).join(", ");
}

const details: readonly Column<OverviewNode>[] = [
  { name: "Site", value: placeOf, isMinor: true },
  { name: "Since", value: (one) => one.sinceMs, cell: (one) => <Age atMs={fromCluster(one.sinceMs)} />, isMinor: true },
];

/** All nodes, with how busy they are. */
export function NodeTable({ isPart = false }: { readonly isPart?: boolean }) {
  const usage = useAnswer("usage list", "", { everyMs: USAGE_EVERY_MS, on: ["node"], restMs: 2_000 }).value;
  const owners = Map.groupBy(roles.value.flatMap(nodesOf), (node) => node);
  const meters = NODE_FIGURES.map(({ title, of }): Column<OverviewNode> => {
    const share = ({ name }: OverviewNode): number | null => of(usage?.find(({ node }) => node === name));
    const cell = (node: OverviewNode) => <Meter name={`${title} of ${node.name}`} fraction={share(node)} />;
    return { name: title, value: (node) => Math.round(100 * (share(node) ?? -1)), cell, isMinor: true };
  });
  return (
    <Table<OverviewNode>
      name="Nodes"
      rows={nodes.value}
      keyOf={({ id }) => id}
      empty="Loading…"
      isPart={isPart}
      objects={{ kind: "node", subjectOf: (node) => node }}
      columns={[
        nameColumn("node"),
        stateColumn(({ state }) => state),
        { name: "Roles", value: ({ name }) => owners.get(name)?.length ?? 0 },
        ...meters,
        ...(isPart ? [] : details),
      ]}
    />
  );
}
