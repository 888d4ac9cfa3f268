import { MapPin } from "lucide-preact";
import type { FaultDomainView } from "../../../model/views.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, reasonColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Link } from "../../parts/links.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

export function List() {
  const answer = useAnswer("site list", "", { on: ["site", "node"] });
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["site"]} />
      <Table<FaultDomainView>
        name="Sites"
        rows={answer.value}
        keyOf={({ id }) => id}
        objects={{ kind: "site", subjectOf: ({ name }) => ({ name }) }}
        columns={[
          nameColumn("site"),
          { name: "Type", value: ({ type }) => type },
          linkColumn("Part of", "site", ({ parent }) => parent),
          { name: "Contains", value: ({ children }) => children.join(", ") },
          reasonColumn(({ location, description }) => `${location} ${description}`, "Description"),
        ]}
        empty={
          <Empty icon={MapPin} title="No sites" next={{ name: "site create" }}>
            Sites, racks and chassis describe where the nodes are, so that roles can prefer one or be kept apart.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("site show", name, { on: ["site", "node"] });
  const site = answer.value;
  if (site === null) return <Missing kind="site" name={name} of={answer} />;
  return (
    <ObjectPage kind="site" subject={{ name: site.name }} tab={tab} where={site.type}>
      <Card title="Configuration">
        <Facts
          of={[
            ["Part of", <Link key="parent" kind="site" name={site.parent} />],
            ["Contains", site.children.join(", ") || "Nothing yet. Choose this site in the settings of a node."],
            ["Location", site.location],
            ["Description", site.description],
          ]}
        />
      </Card>
    </ObjectPage>
  );
}
