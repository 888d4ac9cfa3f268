import { Boxes } from "lucide-preact";
import { isCoreRole } from "../../../model/roles/core-roles.ts";
import { shownState } from "../../../model/status/conditions.ts";
import type { ResourceView } from "../../../model/views.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { Settings } from "../../forms/Settings.tsx";
import { Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts, Sentences } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, reasonColumn, stateColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { RecentEvents } from "../../parts/Events.tsx";
import { Link, Links } from "../../parts/links.tsx";
import { RoleLog } from "../../parts/LogViewer.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { RestartPending } from "../../parts/RestartPending.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { essentialsOf } from "./essentials.tsx";
import { needsOf, resourceSubject } from "./ResourceTree.tsx";

export function List() {
  const answer = useAnswer("resource list", "", { on: ["resource"], restMs: 2_000 });
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["resource"]} />
      <Table<ResourceView>
        name="Resources"
        rows={answer.value}
        keyOf={({ id }) => id}
        objects={{ kind: "resource", subjectOf: resourceSubject }}
        columns={[
          nameColumn("resource"),
          stateColumn(shownState),
          linkColumn("Role", "role", ({ group }) => (isCoreRole(group) ? null : group)),
          { name: "Type", value: ({ type }) => type, isMinor: true },
          linkColumn("Node", "node", ({ nodes }) => nodes),
          reasonColumn(({ reason }) => reason.text),
        ]}
        empty={
          <Empty icon={Boxes} title="No resources yet" next={{ name: "role create" }}>
            Resources are the parts of a role: its program, its address, its disks.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("resource show", name, { on: ["resource", "role"] });
  const resource = answer.value;
  if (resource === null) return <Missing kind="resource" name={name} of={answer} />;
  const pending = <RestartPending changes={resource.restartPending} role={resource.group} />;
  return (
    <ObjectPage
      kind="resource"
      subject={resourceSubject(resource)}
      tab={tab}
      where={
        <>
          in <Link kind="role" name={resource.group} />
        </>
      }
      settings={
        <>
          {pending}
          <Settings choice={{ name: "resource set", subjects: [resource.name] }} />
        </>
      }
      logs={<RoleLog role={resource.group} resources={[resource.name]} />}
      events={{ resource: resource.name }}
    >
      <Summary state={shownState(resource)} text={resource.reason.text} command={resource.reason.command} />
      {pending}
      <Overview resource={resource} />
    </ObjectPage>
  );
}

function Overview({ resource }: { readonly resource: ResourceView }) {
  const { name, type, nodes, dependents, possibleOwners, processId, failures, checkpoints } = resource;
  const why = useAnswer("resource why", name, { on: ["resource", "role"] }).value;
  return (
    <div class="columns">
      <Card title="Configuration">
        <Facts
          of={[
            ["Type", type],
            ...essentialsOf(resource),
            ["Node", <Links key="nodes" kind="node" names={nodes} />],
            ["Process", processId],
            ["Depends on", <Links key="needs" kind="resource" names={needsOf(resource)} />],
            ["Needed by", <Links key="dependents" kind="resource" names={dependents} />],
            ["Possible owners", <Links key="owners" kind="node" names={possibleOwners ?? []} none="every node" />],
            ["Failures", `${failures.count} (${failures.threshold} allowed before a failover)`],
            ["Checkpoints", checkpoints && `${checkpoints.paths.join(", ")}. ${checkpoints.problem ?? ""}`],
          ]}
        />
        {why !== null && why.whatWouldChangeIt.length > 0 && <h3>What would change this</h3>}
        <Sentences of={why?.whatWouldChangeIt ?? []} />
      </Card>
      <Card title="Recent events">
        <RecentEvents scope={{ resource: name }} most={8} />
      </Card>
    </div>
  );
}
