import { place, setQuery } from "../../app/router.ts";
import { nowOfCluster } from "../../data/clock.ts";
import { ChangeTable, useChanges } from "../../parts/Changes.tsx";
import { chosenRange, rangeQuery } from "../../parts/range.ts";
import { RangeChoice } from "../../parts/RangeChoice.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

/** The audit log, filtered by user, role and time. */
export function View() {
  const range = chosenRange(nowOfCluster(), "7d");
  const { who = "", role = "" } = place.value.query;
  const answer = useChanges(() => rangeQuery(nowOfCluster(), "7d"), `${range.name} ${range.isLive || range.untilMs}`);
  const all = answer.value;
  if (all === null) return <Waiting of={answer} />;
  const tools = (
    <>
      <Choice name="who" label="User" all={all.map((one) => one.who)} />
      <Choice name="role" label="Role" all={all.flatMap((one) => one.role ?? [])} />
      <RangeChoice range={range} />
    </>
  );
  const rows = all.filter((one) => (who === "" || one.who === who) && (role === "" || one.role === role));
  return <ChangeTable rows={rows} tools={tools} />;
}

/** One of those that there are. The choice is in the address. */
function Choice({ name, label, all }: { name: string; label: string; all: readonly string[] }) {
  const chosen = place.value.query[name] ?? "";
  const values = [...new Set([...all, ...(chosen === "" ? [] : [chosen])])].sort();
  return (
    <select aria-label={label} value={chosen} onChange={(event) => setQuery({ [name]: event.currentTarget.value })}>
      <option value="">All {label.toLowerCase()}s</option>
      {values.map((value) => (
        <option key={value}>{value}</option>
      ))}
    </select>
  );
}
