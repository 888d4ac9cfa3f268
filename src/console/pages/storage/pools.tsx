import { Database } from "lucide-preact";
import type { PoolDiskView, PoolMemberView, PoolView, UnusedVolumeView } from "../../../model/pools/records.ts";
import { writeDuration } from "../../../model/text/durations.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { ActionButton, Toolbar } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, stateColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Meter } from "../../parts/Meter.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { copiesOf } from "./disks.tsx";

/** The use of a pool is in no change of the cluster. */
const FOLLOWING = { on: ["resource", "node"], everyMs: 3_000 } as const;

type Space = Pick<PoolView, "sizeBytes" | "usedBytes" | "promisedBytes">;

const sizeText = (bytes: number | null): string => (bytes === null ? "–" : roundedSize(bytes));

function spaceColumn<Row extends Space>(name: string, field: "usedBytes" | "promisedBytes"): Column<Row> {
  const cell = ({ sizeBytes, [field]: bytes }: Row) =>
    !sizeBytes || bytes === null ? (
      <span class="quiet">Not known now</span>
    ) : (
      <Meter
        name={`${name} space`}
        fraction={Math.min(1, bytes / sizeBytes)}
        text={`${roundedSize(bytes)} of ${roundedSize(sizeBytes)}`}
      />
    );
  return { name, value: (row) => row[field] ?? -1, cell };
}

function redundancyOf({ kind, disks }: PoolView): string {
  const whole = disks.filter(({ copies }) => copies.every(({ state }) => state === "Complete"));
  return kind === "ceph" ? "By Ceph" : `${whole.length} of ${disks.length} disks`;
}

export function List() {
  const answer = useAnswer("pool list", "", FOLLOWING);
  if (answer.value === null) return <Waiting of={answer} />;
  return (
    <>
      <Toolbar kinds={["pool"]} />
      <Table<PoolView>
        name="Pools"
        rows={answer.value}
        keyOf={({ name }) => name}
        objects={{ kind: "pool", subjectOf: ({ name, state }) => ({ name, state }) }}
        columns={[
          nameColumn("pool"),
          stateColumn(({ state }) => state),
          spaceColumn("Used", "usedBytes"),
          spaceColumn("Promised", "promisedBytes"),
          {
            name: "Largest new disk",
            value: (one) => one.availableBytes ?? -1,
            cell: (one) => sizeText(one.availableBytes),
            isMinor: true,
          },
          { name: "Redundant", value: redundancyOf },
        ]}
        empty={
          <Empty icon={Database} title="No pools yet" next={{ name: "pool create" }}>
            Give a pool the empty disks of two or more nodes. Then roles, guests and volumes need only a size.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("pool list", "", FOLLOWING);
  const pool = answer.value?.find((one) => one.name === name);
  if (pool === undefined) return <Missing kind="pool" name={name} of={answer} />;
  const { state, reason, settings, kind } = pool;
  return (
    <ObjectPage kind="pool" subject={{ name, state }} tab={tab}>
      <Summary state={state} text={reason} />
      {kind === "lvm" && <Members members={pool.members} />}
      <div class="columns">
        <Card title="Disks">
          <Table<PoolDiskView>
            name="Disks"
            rows={pool.disks}
            keyOf={(disk) => disk.name}
            isPart
            empty="It has no disks yet."
            columns={[
              linkColumn("Disk", "disk", (disk) => disk.name),
              { name: "Size", value: (disk) => disk.sizeBytes ?? -1, cell: (disk) => sizeText(disk.sizeBytes) },
              { name: "Copies", value: ({ copies }) => copies.length, cell: copiesOf },
            ]}
          />
        </Card>
        <Card title="Configuration">
          <Facts
            of={[
              ["Largest new disk", sizeText(pool.availableBytes)],
              ["May promise", `${settings.overcommit} % of its usable space`],
              ["Pool of Ceph", pool.cephPool],
              ["Rebuilds after", kind === "lvm" && writeDuration(settings.rebuildAfterMs)],
              ["Rebuild rate", kind === "lvm" && `${settings.rebuildRate} MiB/s while in use`],
              [
                "Verifies copies",
                kind === "lvm" && (settings.verifyDays === 0 ? "Never" : `Every ${settings.verifyDays} days`),
              ],
            ]}
          />
        </Card>
      </div>
      {pool.unusedVolumes.length > 0 && <UnusedVolumes pool={pool} />}
    </ObjectPage>
  );
}

function Members({ members }: Pick<PoolView, "members">) {
  const devicesOf = ({ devices }: PoolMemberView): string =>
    devices.map(({ path, uuid }) => path ?? `${uuid} (missing)`).join(", ");
  return (
    <Card title="On each node">
      <Table<PoolMemberView>
        name="Nodes"
        rows={members}
        keyOf={({ node }) => node}
        isPart
        empty="No nodes."
        columns={[
          linkColumn("Node", "node", ({ node }) => node),
          stateColumn(({ state }) => state),
          spaceColumn("Used", "usedBytes"),
          spaceColumn("Promised", "promisedBytes"),
          { name: "Devices", value: devicesOf, isMinor: true },
        ]}
      />
    </Card>
  );
}

function UnusedVolumes({ pool }: { readonly pool: PoolView }) {
  const erase = ({ volume }: UnusedVolumeView) => (
    <ActionButton choice={{ name: "pool erase", subjects: [pool.name], values: { volume } }} text="Erase" />
  );
  return (
    <Card title="Unused volumes">
      <Table<UnusedVolumeView>
        name="Unused volumes"
        rows={pool.unusedVolumes}
        keyOf={({ node, volume }) => `${node} ${volume}`}
        isPart
        empty="None."
        columns={[
          { name: "Volume", value: ({ volume }) => volume },
          linkColumn("Node", "node", ({ node }) => node),
          { name: "Device", value: ({ device }) => device, isMinor: true },
          { name: "Holds", value: ({ text }) => text, isWide: true },
          { name: "Action", value: () => "", cell: erase },
        ]}
      />
    </Card>
  );
}
