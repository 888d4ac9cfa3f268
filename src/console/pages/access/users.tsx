import { Users } from "lucide-preact";
import { REALM_LABELS } from "../../../model/logins/realms.ts";
import type { RealmView } from "../../../model/logins/realms.ts";
import type { SecondFactorView } from "../../../model/logins/second-factors.ts";
import type { UserView } from "../../../model/logins/users.ts";
import { groupChoice } from "../../actions/access.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { nowOfCluster } from "../../data/clock.ts";
import { ActionButton, Toolbar } from "../../parts/Actions.tsx";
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

function loginOf({ realm, membersOf, hasPassword, tokenUntilMs, certificate, login }: UserView): string {
  if (realm !== null) return `Members of ${membersOf} in ${realm}`;
  const all = { Password: hasPassword, Token: tokenUntilMs, Certificate: certificate, "Unix account": login };
  return (
    Object.entries(all)
      .flatMap(([name, value]) => (value ? [name] : []))
      .join(", ") || "Not yet"
  );
}

const subjectOf = ({ name, realm }: UserView) => ({ name, isGroup: realm !== null });

function Realms() {
  const realms = useAnswer("realm list", "", FOLLOWING).value;
  if (realms === null) return null;
  const tools = (
    <div class="actions">
      {realms.length > 0 && <ActionButton choice={groupChoice(realms[0]!.name)} />}
      <ActionButton choice={{ name: "realm add" }} />
    </div>
  );
  return (
    <Card title="Realms" tools={tools}>
      <Table<RealmView>
        name="Realms"
        rows={realms}
        keyOf={({ name }) => name}
        isPart
        objects={{ kind: "realm", subjectOf: ({ name }) => ({ name }), buttons: 1 }}
        empty="With a realm, the users of an LDAP directory, Active Directory or an OpenID provider can log in."
        columns={[
          { name: "Realm", value: ({ name }) => name },
          { name: "Type", value: ({ type }) => REALM_LABELS[type] },
          { name: "Server", value: ({ url = "" }) => url, isMinor: true, isWide: true },
        ]}
      />
    </Card>
  );
}

function SecondFactors() {
  const all = useAnswer("second-factor list", "", FOLLOWING).value;
  if (all === null) return null;
  return (
    <Card title="Second factors">
      <Table<SecondFactorView>
        name="Second factors"
        rows={all}
        keyOf={({ name }) => name}
        isPart
        objects={{ kind: "second-factor", subjectOf: ({ name }) => ({ name }), buttons: 1 }}
        empty="Users who log in with a password can set up a second factor in the menu under their name."
        columns={[
          { name: "User", value: ({ name }) => name },
          { name: "Since", value: ({ sinceWallMs }) => momentText(sinceWallMs), isMinor: true },
          { name: "Recovery codes left", value: ({ recoveryCodesLeft }) => recoveryCodesLeft },
        ]}
      />
    </Card>
  );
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
        objects={{ kind: "user", subjectOf }}
        columns={[
          nameColumn("user"),
          { name: "Access", value: ({ access }) => access },
          { name: "Login", value: loginOf, isMinor: true },
          { name: "Token", value: (user) => (user.realm === null ? tokenOf(user) : ""), isMinor: true },
          { name: "May", value: rightsOf, isMinor: true, isWide: true },
        ]}
        empty={
          <Empty icon={Users} title="No users yet" next={{ name: "user create" }}>
            Only root on a node can use the cluster now. A user gets a password, a token or a certificate, and may read,
            operate roles, or change everything.
          </Empty>
        }
      />
      <Realms />
      <SecondFactors />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("user show", name, FOLLOWING);
  const user = answer.value;
  if (user === null) return <Missing kind="user" name={name} of={answer} />;
  const { access, tokenUntilMs, certificate, login, realm, membersOf, hasPassword } = user;
  return (
    <ObjectPage kind="user" subject={subjectOf(user)} tab={tab} where={`${access} access`}>
      {(tokenUntilMs ?? certificate ?? login ?? realm) === null && !hasPassword && (
        <Notice variant="warn">
          This user cannot log in yet. Set a password, create a token, or set a certificate.
        </Notice>
      )}
      <Card title="Configuration">
        <Facts
          of={[
            ["May", rightsOf(user)],
            ["Realm", realm],
            ["Members of", membersOf],
            ["Password", realm === null && (hasPassword ? "Set" : "None")],
            ["Token", realm === null && tokenOf(user)],
            ["Certificate", certificate && <code key="certificate">{certificate}</code>],
            ["Login on the nodes", login],
          ]}
        />
      </Card>
    </ObjectPage>
  );
}
