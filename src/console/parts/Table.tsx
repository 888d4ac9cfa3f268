import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { place, setQuery } from "../app/router.ts";
import { Find, isFound } from "./Find.tsx";

export interface Column<Row> {
  readonly name: string;
  /** What it is sorted and found by. */
  readonly value: (row: Row) => string | number;
  /** What is shown; default: the value. */
  readonly cell?: (row: Row) => ComponentChildren;
  /** Phones have no space for it. */
  readonly isMinor?: boolean;
  /** It has buttons, and nothing to sort by. */
  readonly isAction?: boolean;
}

interface Props<Row> {
  /** "Roles": for the filter and for screen readers. */
  readonly name: string;
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly columns: readonly Column<Row>[];
  /** What is said when there is none at all. */
  readonly empty: string;
  /** Few rows need no filter; default: from ten on there is one. */
  readonly hasFind?: boolean;
}

const ROW_HEIGHT = 32;
/** More rows than fit on a screen are drawn as they come into view. */
const WINDOW_FROM = 200;
const AROUND = 20;
const FIND_FROM = 10;
const order = new Intl.Collator("en", { numeric: true, sensitivity: "base" });

/** Sorted and filtered by the address: `?sort=-Since&find=n3`. */
export function Table<Row>({ name, rows, keyOf, columns, empty, hasFind = rows.length >= FIND_FROM }: Props<Row>) {
  const [top, setTop] = useState(0);
  const sort = place.value.query["sort"] ?? "";
  const by = columns.find((column) => column.name === sort.replace(/^-/, ""));
  const found = hasFind ? rows.filter((row) => isFound(columns.map(({ value }) => String(value(row))))) : rows;
  const all = by === undefined ? found : sortedBy(found, by, sort.startsWith("-"));
  const isWindowed = all.length > WINDOW_FROM;
  const first = isWindowed ? Math.max(0, Math.floor(top / ROW_HEIGHT) - AROUND) : 0;
  const last = isWindowed ? Math.min(all.length, first + 2 * AROUND + Math.ceil(innerHeight / ROW_HEIGHT)) : all.length;
  if (rows.length === 0) return <p class="quiet">{empty}</p>;
  const table = (
    <table aria-label={name} aria-rowcount={all.length + 1}>
      <thead>
        <tr aria-rowindex={1}>
          {columns.map((column) => (
            <Heading key={column.name} column={column} sort={sort} />
          ))}
        </tr>
      </thead>
      <tbody>
        <Space rows={first} />
        {all.slice(first, last).map((row, position) => (
          <tr key={keyOf(row)} aria-rowindex={first + position + 2}>
            {columns.map(({ name: heading, value, cell, isMinor }) => (
              <td key={heading} class={isMinor === true ? "minor" : ""}>
                {cell === undefined ? value(row) : cell(row)}
              </td>
            ))}
          </tr>
        ))}
        <Space rows={all.length - last} />
      </tbody>
    </table>
  );
  return (
    <>
      {hasFind && <Find label={`Find in ${name.toLowerCase()}`} shown={all.length} all={rows.length} />}
      <div class={isWindowed ? "rows windowed" : "rows"} onScroll={(event) => setTop(event.currentTarget.scrollTop)}>
        {table}
      </div>
    </>
  );
}

function Heading<Row>({
  column: { name, isMinor, isAction },
  sort,
}: {
  readonly column: Column<Row>;
  readonly sort: string;
}) {
  if (isAction === true)
    return (
      <th scope="col">
        <span class="unseen">{name}</span>
      </th>
    );
  const direction = sort === name ? "ascending" : sort === `-${name}` ? "descending" : "none";
  const next = direction === "ascending" ? `-${name}` : direction === "descending" ? undefined : name;
  return (
    <th scope="col" aria-sort={direction} class={isMinor === true ? "minor" : ""}>
      <button type="button" onClick={() => setQuery({ sort: next })}>
        {name}
      </button>
    </th>
  );
}

/** Rows that are not drawn keep their place. */
function Space({ rows }: { readonly rows: number }) {
  return rows === 0 ? null : <tr aria-hidden="true" style={{ height: `${rows * ROW_HEIGHT}px` }} />;
}

function sortedBy<Row>(rows: readonly Row[], { value }: Column<Row>, isDescending: boolean): Row[] {
  const compare = (left: Row, right: Row): number => {
    const [a, b] = [value(left), value(right)];
    return typeof a === "number" && typeof b === "number" ? a - b : order.compare(String(a), String(b));
  };
  return [...rows].sort((left, right) => (isDescending ? -compare(left, right) : compare(left, right)));
}
