import type { AuditEntry } from "../../../model/audit.ts";
import { hrefOf, place, setQuery } from "../../app/router.ts";
import { call } from "../../data/api.ts";
import { useCalmly } from "../../data/calmly.ts";
import { nowOfCluster } from "../../data/clock.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Find, isFound } from "../../parts/Find.tsx";
import { momentText } from "../../parts/moments.ts";
import { Picture } from "../../parts/Picture.tsx";
import { chosenRange } from "../../parts/range.ts";
import { RangeChoice } from "../../parts/RangeChoice.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { People } from "./People.tsx";

type Change = AuditEntry & { readonly id: string; readonly wallTimeMs: number };

const columns: readonly Column<Change>[] = [
  {
    name: "When",
    value: ({ wallTimeMs }) => wallTimeMs,
    cell: ({ wallTimeMs }) => {
      const around = { range: "15min", until: String(wallTimeMs + 300_000), at: String(wallTimeMs) };
      return <a href={hrefOf("/timeline", around)}>{momentText(wallTimeMs)}</a>;
    },
  },
  { name: "Who", value: ({ who }) => who },
  { name: "From", value: ({ from }) => from, isMinor: true },
  { name: "Role", value: ({ role }) => role ?? "", isMinor: true },
  {
    name: "What",
    value: ({ what, refusal }) => `${what} ${refusal === null ? "" : `refused: ${refusal}`}`,
    cell: ({ what, refusal, count }) => (
      <>
        <code>{what}</code>
        {count > 1 && ` (${count} times)`}
        {refusal !== null && <div class="refusal">Refused: {refusal}</div>}
      </>
    ),
  },
];

function changeOf(entry: AuditEntry, position: number): Change {
  return { ...entry, id: `${entry.atMs}.${position}`, wallTimeMs: entry.atMs };
}

/** What people asked for, and what came of it, by person, role and time. */
export function View() {
  const range = chosenRange(nowOfCluster(), "7d");
  const { who = "", role = "" } = place.value.query;
  const read = (): Promise<readonly AuditEntry[]> => {
    const { fromMs, untilMs, isLive } = chosenRange(nowOfCluster(), "7d");
    const until = isLive ? undefined : String(Math.round(untilMs));
    return call("GET", "/audit", { query: { sinceMs: String(Math.round(fromMs)), untilMs: until } });
  };
  const answer = useCalmly(read, `${range.name} ${range.isLive ? "" : range.untilMs}`, EVERYTHING, LEAST_MS).value;
  if (answer.value === null) return <Waiting of={answer} />;
  const changes = answer.value.map(changeOf).reverse();
  const shown = changes
    .filter((one) => (who === "" || one.who === who) && (role === "" || one.role === role))
    .filter((one) => isFound(columns.map(({ value }) => String(value(one)))));
  return (
    <>
      <div class="tools">
        <RangeChoice range={range} />
        <Choice name="who" label="Who" all={changes.map((one) => one.who)} />
        <Choice name="role" label="Role" all={changes.flatMap((one) => one.role ?? [])} />
      </div>
      <Picture
        label="Changes"
        first="table"
        find={<Find label="Find a change" shown={shown.length} all={changes.length} />}
        table={
          <Table
            name="Changes"
            rows={shown}
            keyOf={({ id }) => id}
            columns={columns}
            hasFind={false}
            empty={changes.length === 0 ? "No changes in this period." : "No changes match the filter."}
          />
        }
      >
        <People changes={shown} fromMs={range.fromMs} untilMs={range.untilMs} />
      </Picture>
      <p>
        <CommandLine line="muster audit" />
      </p>
    </>
  );
}

const LEAST_MS = 3_000;
const EVERYTHING = ["cluster", "node", "role", "resource", "type", "order", "rule", "site", "network"] as const;

/** One of those that there are; the choice is in the address. */
function Choice({
  name,
  label,
  all,
}: {
  readonly name: string;
  readonly label: string;
  readonly all: readonly string[];
}) {
  const chosen = place.value.query[name] ?? "";
  const values = [...new Set([...all, ...(chosen === "" ? [] : [chosen])])].sort();
  return (
    <label class="choice">
      {label}{" "}
      <select value={chosen} onChange={(event) => setQuery({ [name]: event.currentTarget.value || undefined })}>
        <option value="">all</option>
        {values.map((value) => (
          <option key={value} value={value}>
            {value}
          </option>
        ))}
      </select>
    </label>
  );
}
