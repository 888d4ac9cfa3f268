import type { HealthView } from "../../../model/health.ts";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Find, isFound } from "../../parts/Find.tsx";
import { Picture } from "../../parts/Picture.tsx";
import { Table } from "../../parts/Table.tsx";
import { Lines } from "./Lines.tsx";

/** All that is not as usual, the worst first. */
export function Problems({ health: { broken, risks, maintenance = [] } }: { readonly health: HealthView }) {
  const kinds = { Broken: broken, "At risk": risks, "In maintenance": maintenance };
  const all = Object.entries(kinds).flatMap(([kind, lines]) => lines.map((line) => ({ ...line, kind })));
  if (all.length === 0) return null;
  const shown = all.filter(({ kind, text }) => isFound([kind, text]));
  const table = (
    <Table
      name="Problems"
      rows={shown}
      keyOf={({ text }) => text}
      empty="Nothing matches the filter."
      hasFind={false}
      columns={[
        { name: "Kind", value: ({ kind }) => kind },
        { name: "What", value: ({ text }) => text },
        {
          name: "What helps",
          value: ({ command }) => command ?? "",
          cell: ({ command }) => command !== null && <CommandLine line={command} />,
        },
      ]}
    />
  );
  return (
    <Picture
      label="Problems"
      find={<Find label="Find a problem" shown={shown.length} all={all.length} />}
      table={table}
    >
      {Object.keys(kinds).map((kind) => (
        <Lines key={kind} title={kind} lines={shown.filter((one) => one.kind === kind)} />
      ))}
    </Picture>
  );
}
