import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Kind } from "../actions/kinds.ts";
import { actionsOn } from "../actions/offered.ts";
import { place, setQuery } from "../app/router.ts";
import { session } from "../data/session.ts";
import { Actions } from "./Actions.tsx";
import type { Subject } from "./Actions.tsx";
import { Find, isFound } from "./Find.tsx";

export interface Column<Row> {
  readonly name: string;
  /** The value used for sorting and filtering. */
  readonly value: (row: Row) => string | number;
  /** The content of the cell; default: the value. */
  readonly cell?: (row: Row) => ComponentChildren;
  /** Phones have no space for it. */
  readonly isMinor?: boolean;
  /** Whether it takes the space that the others leave, and its text wraps. */
  readonly isWide?: boolean;
  /** Whether it has buttons, and nothing to sort by. */
  readonly isAction?: boolean;
}

/** The rows are objects of a kind, so they get its actions. */
interface Objects<Row> {
  readonly kind: Kind;
  readonly subjectOf: (row: Row) => Subject;
  /** So many actions get a button in each row. */
  readonly buttons?: number;
}

interface Props<Row> {
  /** "Roles": for the filter and for screen readers. */
  readonly name: string;
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly columns: readonly Column<Row>[];
  /** Instead of a table without rows. */
  readonly empty: ComponentChildren;
  readonly objects?: Objects<Row>;
  /** Whether it is one of several things on its page: it has no filter, and rows cannot be selected. */
  readonly isPart?: boolean;
  /** Beside the filter. */
  readonly tools?: ComponentChildren;
}

const ROW_HEIGHT = 41;
/** More rows than these are drawn as they come into view. */
const WINDOW_FROM = 200;
const AROUND = 20;
const order = new Intl.Collator("en", { numeric: true, sensitivity: "base" });

/** Sorted and filtered by the address: `?sort=-Since&find=n3`. */
export function Table<Row>({ name, rows, keyOf, columns, empty, objects, isPart = false, tools }: Props<Row>) {
  const [keys, setKeys] = useState<ReadonlySet<string>>(new Set());
  const nothing = typeof empty === "string" ? <p class={isPart ? "quiet" : "quiet empty"}>{empty}</p> : empty;
  if (rows.length === 0 && tools === undefined) return <>{nothing}</>;
  const sort = place.value.query["sort"] ?? "";
  const by = columns.find((column) => column.name === sort.replace(/^-/, ""));
  const isFiltered = !isPart && "find" in place.value.query;
  const found = isFiltered ? rows.filter((row) => isFound(columns.map(({ value }) => String(value(row))))) : rows;
  const all = by === undefined ? found : sortedBy(found, by, sort.startsWith("-"));
  // Actions do not apply to rows that the filter hides.
  const selected = keys.size === 0 ? [] : all.filter((row) => keys.has(keyOf(row)));
  const isSelectable = !isPart && objects !== undefined && actionsOn(session.value!, objects.kind, [{}, {}]).length > 0;
  const shown = [
    ...(isSelectable ? [selectionColumn(objects, keyOf, keys, setKeys)] : []),
    ...columns,
    ...(objects === undefined ? [] : [actionColumn(objects)]),
  ];
  const selectAll = isSelectable && (
    <input
      type="checkbox"
      aria-label="Select all"
      checked={selected.length > 0 && selected.length === all.length}
      onChange={() => setKeys(new Set(selected.length === all.length ? [] : all.map(keyOf)))}
    />
  );
  return (
    <>
      {!isPart && (
        <div class="tools">
          <Find label={`Filter ${name.toLowerCase()}`} shown={all.length} all={rows.length} />
          {tools}
          {objects !== undefined && selected.length > 0 && (
            <section class="selection" aria-label="Selection">
              <strong>{selected.length} selected</strong>
              <Actions kind={objects.kind} subjects={selected.map(objects.subjectOf)} />
            </section>
          )}
        </div>
      )}
      {rows.length === 0 ? (
        nothing
      ) : (
        <Rows name={name} rows={all} keyOf={keyOf} columns={shown} selectAll={selectAll} />
      )}
    </>
  );
}

const SELECT = "Select";

function selectionColumn<Row>(
  { subjectOf }: Objects<Row>,
  keyOf: (row: Row) => string,
  keys: ReadonlySet<string>,
  setKeys: (keys: ReadonlySet<string>) => void,
): Column<Row> {
  const toggle = (key: string): void =>
    setKeys(new Set(keys.has(key) ? [...keys].filter((one) => one !== key) : [...keys, key]));
  const cell = (row: Row) => (
    <input
      type="checkbox"
      aria-label={`Select ${subjectOf(row).name}`}
      checked={keys.has(keyOf(row))}
      onChange={() => toggle(keyOf(row))}
    />
  );
  return { name: SELECT, isAction: true, value: () => "", cell };
}

function actionColumn<Row>({ kind, subjectOf, buttons = 0 }: Objects<Row>): Column<Row> {
  const cell = (row: Row) => <Actions kind={kind} subjects={[subjectOf(row)]} inRow={buttons} />;
  return { name: "Actions", isAction: true, value: () => "", cell };
}

const classOf = ({ isMinor, isWide, isAction }: Omit<Column<never>, "value">): string =>
  [isMinor && "minor", isWide && "wide", isAction && "narrow"].filter(Boolean).join(" ");

type RowsProps<Row> = Pick<Props<Row>, "name" | "rows" | "keyOf" | "columns"> & { selectAll: ComponentChildren };

function Rows<Row>({ name, rows, keyOf, columns, selectAll }: RowsProps<Row>) {
  const [top, setTop] = useState(0);
  const isWindowed = rows.length > WINDOW_FROM;
  const first = isWindowed ? Math.max(0, Math.min(rows.length, Math.floor(top / ROW_HEIGHT)) - AROUND) : 0;
  const last = isWindowed
    ? Math.min(rows.length, first + 2 * AROUND + Math.ceil(innerHeight / ROW_HEIGHT))
    : rows.length;
  return (
    <div class={isWindowed ? "rows windowed" : "rows"} onScroll={(event) => setTop(event.currentTarget.scrollTop)}>
      <table aria-label={name} aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <Heading key={column.name} column={column} selectAll={selectAll} />
            ))}
          </tr>
        </thead>
        <tbody>
          <Space rows={first} />
          {rows.slice(first, last).map((row, position) => (
            <tr key={keyOf(row)} aria-rowindex={first + position + 2}>
              {columns.map((column) => (
                <td key={column.name} class={classOf(column)}>
                  {(column.cell ?? column.value)(row)}
                </td>
              ))}
            </tr>
          ))}
          <Space rows={rows.length - last} />
        </tbody>
      </table>
      {rows.length === 0 && <p class="quiet nothing">Nothing matches the filter.</p>}
    </div>
  );
}

function Heading<Row>({ column, selectAll }: { readonly column: Column<Row>; readonly selectAll: ComponentChildren }) {
  const { name, isAction } = column;
  if (isAction === true)
    return (
      <th scope="col" class={classOf(column)}>
        {name === SELECT && selectAll}
        <span class="unseen">{name}</span>
      </th>
    );
  const sort = place.value.query["sort"];
  const direction = sort === name ? "ascending" : sort === `-${name}` ? "descending" : "none";
  const next = direction === "ascending" ? `-${name}` : direction === "descending" ? undefined : name;
  return (
    <th scope="col" aria-sort={direction} class={classOf(column)}>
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
    const a = value(left);
    const b = value(right);
    return typeof a === "number" && typeof b === "number" ? a - b : order.compare(String(a), String(b));
  };
  return rows.toSorted((left, right) => (isDescending ? -compare(left, right) : compare(left, right)));
}
