import { Building2 } from "lucide-preact";
import type { StandbyRoleView, StandbyView } from "../../../model/standby/pairing.ts";
import { lastTestText, STANDBY_COLUMNS } from "../../../model/standby/texts.ts";
import { writeDuration } from "../../../model/text/durations.ts";
import { useAnswer } from "../../data/answers.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Fix } from "../../parts/Fix.tsx";
import { momentText } from "../../parts/moments.ts";
import { Notice } from "../../parts/Notice.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

const FOLLOWING = { everyMs: 3_000 };

/** Which site serves, and the age of each role's data at the standby. */
export function View() {
  const answer = useAnswer("standby show", "", FOLLOWING);
  if (answer.value === null) return <Waiting of={answer} />;
  const { side, peer, text, roles, problems } = answer.value;
  const toolbar = (
    <Toolbar kinds={["standby"]} of={{ state: peer === null ? "unpaired" : side!, exists: side !== null }} />
  );
  if (peer === null)
    return (
      <>
        {toolbar}
        <Empty icon={Building2} title="No standby yet" next={{ name: "standby token" }}>
          {text} A standby is a cluster at a second site that keeps all roles ready. Create a token here, and pair that
          cluster with it.
        </Empty>
      </>
    );
  return (
    <>
      {toolbar}
      {problems.map((one) => (
        <Notice key={one.text} variant={one.isRisk ? "warn" : "bad"}>
          <p>{one.text}</p>
          <Fix command={one.command} />
        </Notice>
      ))}
      <Card title="Pairing">
        <p>{text}</p>
        <Settings view={answer.value} />
      </Card>
      <Card title="Roles at the standby">
        <Table<StandbyRoleView>
          name="Roles at the standby"
          rows={roles}
          keyOf={({ role }) => role}
          isPart
          empty="It has no role yet."
          columns={[
            ...Object.entries(STANDBY_COLUMNS).map(([name, value]) => ({ name, value })),
            { name: "Lacks", value: ({ lacks }) => lacks.join(" "), isWide: true },
          ]}
        />
      </Card>
    </>
  );
}

function Settings({ view: { settings, lastTest } }: { readonly view: StandbyView }) {
  const { target, keepIn, map, maxAgeMs, testDays } = settings!;
  return (
    <Facts
      of={[
        ["Backup target", target],
        ["Earlier states", keepIn ?? "None at this site"],
        ["Addresses", map.join(", ") || "The same at both sites"],
        ["Alert after", writeDuration(maxAgeMs)],
        ["Tested", testDays === 0 ? "On request" : `Every ${testDays} days`],
        ["Last test", lastTestText(lastTest, momentText)],
      ]}
    />
  );
}
