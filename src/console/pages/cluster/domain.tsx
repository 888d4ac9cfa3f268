import { Building2 } from "lucide-preact";
import type { DomainName } from "../../../model/domain.ts";
import { useAnswer } from "../../data/answers.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

export function List() {
  const answer = useAnswer("cluster domain", "", { on: ["cluster", "resource"] });
  if (answer.value === null) return <Waiting of={answer} />;
  const { joined, names } = answer.value;
  if (joined === null)
    return (
      <Empty icon={Building2} title="Not in a domain" next={{ name: "cluster join-domain" }}>
        In an Active Directory domain, file servers accept its users, and the names of roles are registered in its DNS.
      </Empty>
    );
  return (
    <>
      <Toolbar kinds={["domain"]} />
      <Card title="Membership">
        <Facts
          of={[
            ["Domain", joined.domain],
            ["Short name", joined.workgroup],
            ["Computer account", joined.account],
          ]}
        />
      </Card>
      <Card title="Names in DNS">
        <Table<DomainName>
          name="Names"
          rows={names}
          keyOf={({ name }) => name}
          isPart
          empty="No names are registered."
          columns={[
            { name: "Name", value: ({ name }) => name },
            linkColumn("Role", "role", ({ role }) => role),
            { name: "Addresses", value: ({ addresses }) => addresses.join(", "), isWide: true },
          ]}
        />
      </Card>
    </>
  );
}
