import { stepMs } from "../../../model/failovers.ts";
import type { Failover, FailoverStepKind } from "../../../model/failovers.ts";
import { momentText } from "../../parts/moments.ts";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { failoverHref, totalText } from "../../parts/Waterfall.tsx";

/** "–" = there was no such step. */
const step = (name: string, what: FailoverStepKind): Column<Failover> => ({
  name,
  value: (one) => stepMs(one, what) ?? -1,
  cell: (one) => stepMs(one, what) ?? (one.steps.some((some) => some.what === what) ? "?" : "–"),
  isMinor: true,
});

const columns: readonly Column<Failover>[] = [
  {
    name: "When",
    value: ({ decidedMs }) => decidedMs,
    cell: (one) => <a href={failoverHref(one)}>{momentText(one.decidedMs)}</a>,
  },
  { name: "Role", value: ({ role }) => role },
  { name: "From", value: ({ from }) => from ?? "?" },
  { name: "To", value: ({ to }) => to ?? "–" },
  step("Silence", "silence"),
  step("View", "view"),
  step("Stop", "stop"),
  step("Lease", "lease"),
  step("Start", "start"),
  step("Address", "address"),
  { name: "Total", value: ({ beganMs, onlineMs }) => (onlineMs ?? Infinity) - (beganMs ?? 0), cell: totalText },
];

/** The changes of owner in the picture, with what took their time in milliseconds. */
export function FailoverTable({ failovers }: { readonly failovers: readonly Failover[] }) {
  return (
    <>
      <Table
        name="Failovers and moves"
        rows={[...failovers].reverse()}
        keyOf={({ id }) => id}
        columns={columns}
        empty="No failovers or moves in this period."
        hasFind={false}
      />
      {failovers.length > 0 && <p class="quiet">Steps are in milliseconds.</p>}
    </>
  );
}
