import { Cable } from "lucide-preact";
import { ISCSI_TARGET_SERVER } from "../../../model/storage/iscsi.ts";
import type { IscsiDiskView, IscsiTargetView } from "../../../model/storage/iscsi.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { useAnswer } from "../../data/answers.ts";
import { Actions, Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { reasonColumn, stateColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Link } from "../../parts/links.tsx";
import { StateMark } from "../../parts/StateMark.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

export function List() {
  const answer = useAnswer("iscsi list", "", { on: ["resource"], everyMs: 2_000 });
  if (answer.value === null) return <Waiting of={answer} />;
  if (answer.value.length === 0) return <None />;
  return (
    <>
      <Toolbar kinds={["iscsi target", "iscsi disk"]} />
      {answer.value.map((target) => (
        <Target key={`${target.role} ${target.name}`} target={target} />
      ))}
    </>
  );
}

function None() {
  const answer = useAnswer("resource list", "", { on: ["resource"], restMs: 2_000 });
  if (answer.value === null) return <Waiting of={answer} />;
  const hasServer = answer.value.some(({ type }) => type === ISCSI_TARGET_SERVER);
  const server = { name: "role create", values: { template: "iscsi-target" }, label: "Create iSCSI server" };
  return (
    <Empty icon={Cable} title="No iSCSI targets" next={hasServer ? { name: "iscsi target add" } : server}>
      An iSCSI target serves virtual disks to other machines, from a role with a cluster disk and an address.
    </Empty>
  );
}

function Target({ target }: { readonly target: IscsiTargetView }) {
  const { name, role, state, problem, iqn, portals, initiators, chapUser, disks } = target;
  const values = { role };
  return (
    <Card title={name} tools={<Actions kind="iscsi target" subjects={[{ name, values }]} />}>
      <Facts
        of={[
          ["State", <StateMark key="state" state={state} />],
          ["Problem", problem],
          ["Role", <Link key="role" kind="role" name={role} />],
          ["IQN", <code key="iqn">{iqn}</code>],
          ["Portals", portals.join(", ")],
          ["Initiators", initiators.join(", ") || "None may log in."],
          ["CHAP user", chapUser ?? "No CHAP"],
        ]}
      />
      <Table<IscsiDiskView>
        name={`Virtual disks of ${name}`}
        rows={disks}
        keyOf={(disk) => disk.name}
        isPart
        empty="It has no virtual disks yet."
        objects={{ kind: "iscsi disk", subjectOf: (disk) => ({ name: disk.name, values }) }}
        columns={[
          { name: "Virtual disk", value: (disk) => disk.name },
          stateColumn((disk) => disk.state),
          { name: "LUN", value: ({ lun }) => lun, isMinor: true },
          {
            name: "Size",
            value: ({ sizeBytes }) => sizeBytes,
            cell: ({ sizeBytes, isThin }) => `${roundedSize(sizeBytes)}${isThin ? ", thin" : ""}`,
          },
          reasonColumn((disk) => disk.problem ?? `WWID ${disk.wwid}`),
        ]}
      />
    </Card>
  );
}
