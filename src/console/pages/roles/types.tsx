import type { ResourceTypeView } from "../../../model/views.ts";
import { useAnswer } from "../../data/answers.ts";
import { ActionButton, Toolbar } from "../../parts/Actions.tsx";
import { reasonColumn } from "../../parts/columns.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

function create({ name }: ResourceTypeView) {
  return <ActionButton choice={{ name: "resource create", values: { type: name } }} text="Use" variant="small" />;
}

export function List() {
  const answer = useAnswer("type list", "", { on: ["type"] });
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["type"]} />
      <Table<ResourceTypeView>
        name="Resource types"
        rows={answer.value}
        keyOf={({ name }) => name}
        empty="No resource types."
        columns={[
          { name: "Name", value: ({ name }) => name, cell: ({ name }) => <strong>{name}</strong> },
          { name: "Source", value: ({ builtIn }) => (builtIn ? "Built in" : "Added") },
          reasonColumn(({ description }) => description, "Description"),
          { name: "Use", isAction: true, value: () => "", cell: create },
        ]}
      />
    </>
  );
}
