import { HardDrive } from "lucide-preact";
import { userOfDisk } from "../../../model/roles/core-roles.ts";
import { shownState } from "../../../model/status/conditions.ts";
import { AVAILABLE_STORAGE } from "../../../model/storage/disks.ts";
import type { CopyState, CopyView, DisksOfNode, DiskView } from "../../../model/storage/disks.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { SLOW } from "../../actions/steps.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer, useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { nodes } from "../../data/live.ts";
import { session } from "../../data/session.ts";
import { Settings } from "../../forms/Settings.tsx";
import { ActionButton, Toolbar } from "../../parts/Actions.tsx";
import type { Subject } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, stateColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Link } from "../../parts/links.tsx";
import { RoleLog } from "../../parts/LogViewer.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { OperationsOf } from "../../parts/Operations.tsx";
import { Badge } from "../../parts/StateMark.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

/** The copies and who reaches a disk are in no change of the cluster. */
const FOLLOWING = { on: ["resource", "role"], everyMs: 3_000 } as const;

const DRIVERS: Readonly<Record<string, string>> = {
  scsi: "SCSI reservations",
  drbd: "Replicated (DRBD)",
  rbd: "Ceph RBD",
  nvme: "NVMe reservations",
  plain: "Shared, without a fence",
};

function subjectOf({ name, state, role, copies, pool }: DiskView): Subject {
  return { name, state, role, isReplicated: copies.length > 0, isInPool: pool !== undefined };
}

const COPY_LABELS = {
  Complete: ["good", "Complete"],
  Outdated: ["warn", "Outdated"],
  PartlyCopied: ["warn", "Partly copied"],
  Unknown: ["unknown", "Unknown"],
  NodeDown: ["bad", "Node down"],
  DeviceFailed: ["bad", "Device failed"],
  NotAttached: ["warn", "Not attached"],
  Refused: ["bad", "Refused by DRBD"],
  LinkDown: ["bad", "Link down"],
  Outside: ["warn", "Outside the cluster"],
} as const satisfies Record<CopyState, unknown>;

function copyBadge({ node, state }: CopyView, prefix = "") {
  const [variant, label] = COPY_LABELS[state];
  return <Badge key={node} variant={variant} word={prefix + label} />;
}

export function copiesOf({ copies }: Pick<DiskView, "copies">) {
  if (copies.length === 0) return <span class="quiet">–</span>;
  const notable = copies.filter(({ state }) => state !== "Complete");
  if (notable.length === 0) return <Badge variant="good" word="2 of 2 complete" />;
  return <>{notable.map((copy) => copyBadge(copy, `${copy.node}: `))}</>;
}

function spaceColumn(name: string, field: "sizeBytes" | "freeBytes"): Column<DiskView> {
  const cell = ({ [field]: bytes }: DiskView) => (bytes === null ? <span class="quiet">–</span> : roundedSize(bytes));
  return { name, value: (disk) => disk[field] ?? -1, cell, isMinor: true };
}

export function List() {
  const answer = useAnswer("disk list", "", FOLLOWING);
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["disk"]} />
      <Table<DiskView>
        name="Disks"
        rows={answer.value}
        keyOf={({ name }) => name}
        objects={{ kind: "disk", subjectOf }}
        columns={[
          nameColumn("disk"),
          stateColumn(shownState),
          linkColumn("Role", "role", userOfDisk),
          linkColumn("Node", "node", ({ ownerNode }) => ownerNode),
          { name: "Type", value: ({ driver }) => DRIVERS[driver] ?? driver, isMinor: true },
          { name: "Mount point", value: ({ mountPoint }) => mountPoint, isMinor: true },
          spaceColumn("Size", "sizeBytes"),
          spaceColumn("Free", "freeBytes"),
          { name: "Copies", value: ({ copies }) => copies.length, cell: copiesOf, isMinor: true },
          linkColumn("Reached by", "node", ({ reachedBy }) => reachedBy),
        ]}
        empty={
          <Empty icon={HardDrive} title="No cluster disks yet" next={{ name: "disk add" }}>
            A cluster disk follows its role from node to node. Add a shared disk, or create a replicated disk or a Ceph
            image.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("disk list", "", FOLLOWING);
  const resource = useAnswer("resource show", name, { on: ["resource", "role"] }).value;
  const disk = answer.value?.find((one) => one.name === name);
  if (disk === undefined) return <Missing kind="disk" name={name} of={answer} />;
  const { role, ownerNode, reason, driver, id, fileSystem, mountPoint } = disk;
  return (
    <ObjectPage
      kind="disk"
      subject={{ ...subjectOf(disk), isOnHold: resource?.properties["OnHold"] === 1 }}
      tab={tab}
      where={
        ownerNode !== null && (
          <>
            on <Link kind="node" name={ownerNode} />
          </>
        )
      }
      settings={<Settings choice={{ name: "resource set", subjects: [name] }} />}
      logs={<RoleLog role={role} resources={[name]} />}
      events={{ resource: name }}
    >
      <Summary state={shownState(disk)} text={reason} command={resource?.reason.command} />
      <div class="columns">
        <Card title="Configuration">
          <Facts
            of={[
              ["Role", role === AVAILABLE_STORAGE ? "None: it is unused" : <Link key="role" kind="role" name={role} />],
              ["Type", DRIVERS[driver] ?? driver],
              ["Pool", disk.pool !== undefined && <Link key="pool" kind="pool" name={disk.pool} />],
              ["ID", <code key="id">{id}</code>],
              ["File system", fileSystem],
              ["Mount point", mountPoint && <code key="mount">{mountPoint}</code>],
              [
                "Space",
                disk.sizeBytes !== null && `${roundedSize(disk.freeBytes!)} of ${roundedSize(disk.sizeBytes)} free`,
              ],
              ["Copies", disk.copies.length > 0 && copiesOf(disk)],
              ["Resource", <Link key="resource" kind="resource" name={name} />],
            ]}
          />
          {role === AVAILABLE_STORAGE && (
            <div class="actions">
              <ActionButton choice={{ name: "role create", values: { disk: name } }} text="Use for a new role" />
              <ActionButton choice={{ name: "volume add", values: { disk: name } }} text="Make it a shared volume" />
            </div>
          )}
        </Card>
        <Card title="Synchronization and checks">
          <OperationsOf resource={name} empty="Nothing has been synchronized or checked recently." />
        </Card>
      </div>
      <Paths disk={disk} />
    </ObjectPage>
  );
}

/** How each node reaches the disk. Only full access may have the nodes read their devices. */
function Paths({ disk: { id, copies, reachedBy } }: { readonly disk: DiskView }) {
  const mayScan = session.value?.access === "Full";
  const read = async () => (mayScan ? call<readonly DisksOfNode[]>("POST", "/devices/scan", SLOW) : []);
  const scan = useFresh(read, id, {}).value;
  const copyOn = (node: string) => copies.find((copy) => copy.node === node);
  const deviceOn = (node: string) =>
    scan?.find((one) => one.node === node)?.disks?.find((one) => one.id === (copyOn(node)?.device ?? id));
  const copyColumn: Column<string> = {
    name: "Copy",
    value: (node) => Number(copyOn(node)?.isComplete ?? -1),
    cell: (node) => {
      const copy = copyOn(node);
      if (copy === undefined) return <span class="quiet">none</span>;
      return (
        <>
          {copyBadge(copy)} {copy.state !== "Complete" && <span class="quiet">It {copy.text}.</span>}
        </>
      );
    },
  };
  const paths = (node: string) =>
    deviceOn(node)?.paths?.map(({ device, isUsable, state }) => (
      <Badge key={device} variant={isUsable ? "good" : "bad"} word={`${device} ${state}`} />
    )) ?? <span class="quiet">{deviceOn(node) === undefined ? "–" : "No multipath"}</span>;
  const sizeOn = (node: string): number => deviceOn(node)?.sizeBytes ?? 0;
  return (
    <Card title="Paths" tools={scan === null && <span class="quiet">Reading the devices…</span>}>
      <Table<string>
        name="Paths"
        rows={nodes.value.map(({ name }) => name)}
        keyOf={(node) => node}
        isPart
        empty="Loading…"
        columns={[
          linkColumn("Node", "node", (node) => node),
          {
            name: "Access",
            value: (node) => Number(reachedBy.includes(node)),
            cell: (node) =>
              reachedBy.includes(node) ? (
                <Badge variant="good" word="Reached" />
              ) : (
                <Badge variant="off" word="Not confirmed" />
              ),
          },
          ...(copies.length === 0 ? [] : [copyColumn]),
          { name: "Device", value: (node) => deviceOn(node)?.device ?? copyOn(node)?.device ?? "–" },
          {
            name: "Size",
            value: sizeOn,
            cell: (node) => (sizeOn(node) ? roundedSize(sizeOn(node)) : "–"),
            isMinor: true,
          },
          { name: "Paths", value: (node) => deviceOn(node)?.paths?.length ?? 0, cell: paths, isMinor: true },
        ]}
      />
    </Card>
  );
}
