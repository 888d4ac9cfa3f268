import type { Kind } from "../actions/kinds.ts";
import { Link, Links } from "./links.tsx";
import { markOf, StateMark } from "./StateMark.tsx";
import type { Column } from "./Table.tsx";

/** Columns that many lists have. */

export function nameColumn<Row extends { readonly name: string }>(kind: Kind): Column<Row> {
  return {
    name: "Name",
    value: ({ name }) => name,
    cell: ({ name }) => (
      <strong>
        <Link kind={kind} name={name} />
      </strong>
    ),
  };
}

export function stateColumn<Row>(stateOf: (row: Row) => string, name = "State"): Column<Row> {
  return { name, value: (row) => markOf(stateOf(row)).word, cell: (row) => <StateMark state={stateOf(row)} /> };
}

/** Objects that a row refers to. Phones leave it out unless it is the node. */
export function linkColumn<Row>(
  name: string,
  kind: Kind,
  namesOf: (row: Row) => readonly string[] | string | null,
): Column<Row> {
  const all = (row: Row): readonly string[] => [namesOf(row) ?? []].flat();
  return {
    name,
    value: (row) => all(row).join(" "),
    cell: (row) => <Links kind={kind} names={all(row)} none="–" />,
    isMinor: name !== "Node",
  };
}

/** Why a row is in its state. */
export function reasonColumn<Row>(value: (row: Row) => string, name = "Details"): Column<Row> {
  return { name, value, cell: (row) => <span class="quiet">{value(row)}</span>, isMinor: true, isWide: true };
}
