import { Users } from "lucide-preact";
import type { UserView } from "../../../model/users.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { nowOfCluster } from "../../data/clock.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { nameColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { momentText } from "../../parts/moments.ts";
import { Notice } from "../../parts/Notice.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

const FOLLOWING = { everyMs: 10_000 };

function rightsOf({ access, roles }: UserView): string {
  if (access === "Operate")
    return `Start, stop and move ${roles === null ? "all roles" : roles.join(", ") || "no role"}`;
  return access === "Full" ? "Change everything" : "View, and change nothing";
}

function tokenOf({ tokenUntilMs }: UserView): string {
  if (tokenUntilMs === null) return "None";
  return `${tokenUntilMs < nowOfCluster() ? "Expired" : "Expires"} ${momentText(tokenUntilMs)}`;
}

export function List() {
  const answer = useAnswer("user list", "", FOLLOWING);
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["user"]} />
      <Table
        name="Users"
        rows={answer.value}
        keyOf={({ id }) => id}
        objects={{ kind: "user", subjectOf: ({ name }) => ({ name }) }}
        columns={[
          nameColumn("user"),
          { name: "Access", value: ({ access }) => access },
          { name: "Token", value: tokenOf, isMinor: true },
          { name: "May", value: rightsOf, isMinor: true, isWide: true },
        ]}
        empty={
          <Empty icon={Users} title="No users yet" next={{ name: "user create" }}>
            Only root on a node can use the cluster now. A user gets a token or a certificate, and may read, operate
            roles, or change everything.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("user show", name, FOLLOWING);
  const user = answer.value;
  if (user === null) return <Missing kind="user" name={name} of={answer} />;
  const { access, tokenUntilMs, certificate, login } = user;
  return (
    <ObjectPage kind="user" subject={{ name: user.name }} tab={tab} where={`${access} access`}>
      {(tokenUntilMs ?? certificate ?? login) === null && (
        <Notice variant="warn">This user cannot log in yet. Create a token, or set a certificate.</Notice>
      )}
      <Card title="Configuration">
        <Facts
          of={[
            ["May", rightsOf(user)],
            ["Token", tokenOf(user)],
            ["Certificate", certificate && <code key="certificate">{certificate}</code>],
            ["Login on the nodes", login],
          ]}
        />
      </Card>
    </ObjectPage>
  );
}
