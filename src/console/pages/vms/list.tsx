import { Monitor } from "lucide-preact";
import { shownState } from "../../../model/status/conditions.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import type { VmView } from "../../../model/vms/requests.ts";
import { useAnswer } from "../../data/answers.ts";
import { roles } from "../../data/live.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import type { Subject } from "../../parts/Actions.tsx";
import { linkColumn, nameColumn, reasonColumn, stateColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

/** A new address of a guest is not announced as a change. */
export const ADDRESSES_MS = 10_000;

export function vmSubject({ name, state, ownerNode, movingTo, conditions }: VmView): Subject {
  const isOnHold = roles.peek().find((role) => role.name === name)?.isOnHold;
  return { name, state, conditions, node: ownerNode, movingTo, role: name, isOnHold };
}

export const memoryOf = ({ hardware }: VmView): string =>
  hardware === null ? "" : roundedSize(hardware.memoryMib * 1024 ** 2);

const addressesOf = ({ addresses: [first = "", ...others] }: VmView): string =>
  others.length === 0 ? first : `${first} and ${others.length} more`;

export function List() {
  const answer = useAnswer("vm list", "", { on: ["role", "resource"], everyMs: ADDRESSES_MS, restMs: 500 });
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["vm"]} />
      <Table<VmView>
        name="Virtual machines"
        rows={answer.value}
        keyOf={({ name }) => name}
        objects={{ kind: "vm", subjectOf: vmSubject }}
        columns={[
          nameColumn("vm"),
          stateColumn(shownState),
          linkColumn("Node", "node", ({ ownerNode }) => ownerNode),
          { name: "Addresses", value: ({ addresses }) => addresses.join(", "), cell: addressesOf, isMinor: true },
          { name: "Processors", value: ({ hardware }) => hardware?.processors ?? 0, isMinor: true },
          { name: "Memory", value: ({ hardware }) => hardware?.memoryMib ?? 0, cell: memoryOf, isMinor: true },
          reasonColumn(({ problem, reason }) => problem ?? reason.text),
        ]}
        empty={
          <Empty icon={Monitor} title="No virtual machines yet" next={{ name: "vm create" }}>
            A clustered machine restarts on another node when its host fails, and moves between nodes while it runs.
          </Empty>
        }
      />
    </>
  );
}
