import { FolderTree } from "lucide-preact";
import type { VolumeNodeView, VolumeView } from "../../../model/storage/volumes.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import type { Subject } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, stateColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Link, Links } from "../../parts/links.tsx";
import { RoleLog } from "../../parts/LogViewer.tsx";
import { Meter } from "../../parts/Meter.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { SettingsOfParts } from "../../parts/SettingsOfParts.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

/** The state on each node is in no change of the cluster. */
const FOLLOWING = { on: ["resource", "role", "node"], everyMs: 2_000 } as const;

const stateOf = ({ state, isInMaintenance }: VolumeView): string => (isInMaintenance ? "Maintenance" : state);
const subjectOf = (volume: VolumeView): Subject => ({
  name: volume.name,
  state: stateOf(volume),
  isOnHold: volume.isInMaintenance,
});
const activeOn = ({ nodes }: VolumeView): string =>
  `${nodes.filter(({ state }) => state === "Active").length} of ${nodes.length} nodes`;

function usedOf({ name, sizeBytes, freePercent }: VolumeView) {
  if (sizeBytes === null || freePercent === null) return <span class="quiet">Not known now</span>;
  const text = `${100 - freePercent} % of ${roundedSize(sizeBytes)}`;
  return <Meter name={`Used space of ${name}`} fraction={1 - freePercent / 100} text={text} />;
}

export function List() {
  const answer = useAnswer("volume list", "", FOLLOWING);
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["volume"]} />
      <Table<VolumeView>
        name="Shared volumes"
        rows={answer.value}
        keyOf={({ name }) => name}
        objects={{ kind: "volume", subjectOf }}
        columns={[
          nameColumn("volume"),
          stateColumn(stateOf),
          { name: "Active on", value: activeOn },
          linkColumn("Coordinator", "node", ({ coordinator }) => coordinator),
          { name: "Used", value: ({ freePercent }) => 100 - (freePercent ?? 100), cell: usedOf, isMinor: true },
          {
            name: "Free",
            value: ({ freeBytes }) => freeBytes ?? -1,
            cell: ({ freeBytes }) => (typeof freeBytes === "number" ? roundedSize(freeBytes) : "–"),
            isMinor: true,
          },
          linkColumn("Used by", "role", ({ usedBy }) => usedBy),
        ]}
        empty={
          <Empty icon={FolderTree} title="No shared volumes yet" next={{ name: "volume add" }}>
            A shared volume is one directory tree that all nodes use at the same time, on a cluster disk or on CephFS.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("volume list", "", FOLLOWING);
  const volume = answer.value?.find((one) => one.name === name);
  if (volume === undefined) return <Missing kind="volume" name={name} of={answer} />;
  const { role, server, disk, path, engine, coordinator, usedBy, reason } = volume;
  const parts = [
    { title: "Volume", action: "resource set", subject: server },
    { title: "Role", action: "role set", subject: role },
  ];
  return (
    <ObjectPage
      kind="volume"
      subject={subjectOf(volume)}
      tab={tab}
      where={`on ${activeOn(volume)}`}
      settings={<SettingsOfParts parts={parts} />}
      logs={<RoleLog role={role} />}
      events={{ group: role }}
    >
      <Summary state={stateOf(volume)} text={reason} />
      <div class="columns">
        <Card title="On each node">
          <Table<VolumeNodeView>
            name="Nodes"
            rows={volume.nodes}
            keyOf={({ node }) => node}
            isPart
            empty="No nodes."
            columns={[
              linkColumn("Node", "node", ({ node }) => node),
              stateColumn(({ state }) => state),
              { name: "Details", value: (one) => one.reason, isWide: true },
            ]}
          />
        </Card>
        <Card title="Configuration">
          <Facts
            of={[
              ["Path", <code key="path">{path}</code>],
              ["Storage", disk === null ? engine : <Link key="disk" kind="disk" name={disk} />],
              ["Used", usedOf(volume)],
              ["Coordinator", <Link key="node" kind="node" name={coordinator} />],
              ["Used by", <Links key="roles" kind="role" names={usedBy} />],
            ]}
          />
        </Card>
      </div>
    </ObjectPage>
  );
}
