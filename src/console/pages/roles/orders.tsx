import { ListOrdered } from "lucide-preact";
import type { GroupSetView } from "../../../model/views.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, reasonColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Links } from "../../parts/links.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { Badge } from "../../parts/StateMark.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

const badgeOf = ({ isReady }: GroupSetView) => (
  <Badge variant={isReady ? "good" : "off"} word={isReady ? "Ready" : "Not ready"} />
);

export function List() {
  const answer = useAnswer("order list", "", { on: ["order", "role"] });
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["order"]} />
      <Table<GroupSetView>
        name="Start orders"
        rows={answer.value}
        keyOf={({ id }) => id}
        objects={{ kind: "order", subjectOf: ({ name }) => ({ name }) }}
        columns={[
          nameColumn("order"),
          { name: "State", value: ({ isReady }) => Number(isReady), cell: badgeOf },
          linkColumn("Roles", "role", ({ groups }) => groups),
          { name: "Starts after", value: ({ startsAfter }) => startsAfter.join(", ") },
          reasonColumn(({ reason }) => reason),
        ]}
        empty={
          <Empty icon={ListOrdered} title="No start orders" next={{ name: "order create" }}>
            A start order is a set of roles that others wait for, such as the databases before the web servers.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("order show", name, { on: ["order", "role"] });
  const order = answer.value;
  if (order === null) return <Missing kind="order" name={name} of={answer} />;
  return (
    <ObjectPage kind="order" subject={{ name: order.name }} tab={tab} where={badgeOf(order)}>
      <Card title="Configuration">
        <Facts
          of={[
            ["State", order.reason],
            ["Roles", <Links key="roles" kind="role" names={order.groups} />],
            ["Starts after", order.startsAfter.join(", ")],
            ["Waiting for it", <Links key="waiting" kind="role" names={order.waiting} />],
          ]}
        />
      </Card>
    </ObjectPage>
  );
}
