import { Boxes } from "lucide-preact";
import type { OverviewRole } from "../../../model/overview.ts";
import { kindOfRole } from "../../../model/roles/kinds.ts";
import type { ResourceView } from "../../../model/views.ts";
import { useFresh } from "../../data/answers.ts";
import { ask } from "../../data/api.ts";
import { overview, roles } from "../../data/live.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { RoleTable } from "../../parts/RoleTable.tsx";
import type { Column } from "../../parts/Table.tsx";
import { addressOf } from "./essentials.tsx";

/** With more roles, the list of all resources is too large to be loaded for two columns. */
const ADDRESSES_UP_TO = 200;

export function List() {
  const hasAddresses = roles.value.length <= ADDRESSES_UP_TO;
  const read = async (): Promise<readonly ResourceView[]> => (hasAddresses ? ask("resource list") : []);
  const answer = useFresh(read, String(hasAddresses), { on: ["resource"], restMs: 2_000 });
  const byRole = Map.groupBy(answer.value ?? [], ({ group }) => group);
  const address: Column<OverviewRole> = {
    name: "Address",
    value: ({ name }) =>
      byRole
        .get(name)
        ?.flatMap((one) => addressOf(one) ?? [])
        .join(", ") ?? "",
    isMinor: true,
  };
  const kind: Column<OverviewRole> = {
    name: "Kind",
    value: ({ name }) => (answer.value === null ? "" : kindOfRole(byRole.get(name) ?? [])),
    isMinor: true,
  };
  const empty = (
    <Empty icon={Boxes} title="No roles yet" next={{ name: "role create" }}>
      A role is a service with its address and its disks. The cluster keeps it running when a node fails.
    </Empty>
  );
  return (
    <>
      <Toolbar kinds={["role"]} />
      <RoleTable
        roles={roles.value}
        more={hasAddresses ? [kind, address] : []}
        empty={overview.value ? empty : "Loading…"}
      />
    </>
  );
}
