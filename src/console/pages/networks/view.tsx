import type { NetworkInterfaceView, NetworkView } from "../../../model/views.ts";
import type { PageProps } from "../../app/page.ts";
import { useAnswer } from "../../data/answers.ts";
import { nodes } from "../../data/live.ts";
import type { Subject } from "../../parts/Actions.tsx";
import { Card } from "../../parts/Card.tsx";
import { linkColumn, nameColumn, reasonColumn, stateColumn } from "../../parts/columns.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { StateIcon } from "../../parts/StateMark.tsx";
import type { Variant } from "../../parts/StateMark.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { hearingOf } from "./hearing.ts";
import type { Hearing } from "./hearing.ts";

const cells: Readonly<Record<Hearing, { readonly variant: Variant; readonly description: string }>> = {
  hears: { variant: "good", description: "hears" },
  silent: { variant: "bad", description: "does not hear" },
  unknown: { variant: "unknown", description: "may or may not hear" },
  apart: { variant: "off", description: "shares no network with" },
};

/** From so many nodes on, names stand upright and cells are small. */
const MANY = 12;

const FOLLOWING = { on: ["network", "interface", "node"] } as const;

const adapterColumns: readonly Column<NetworkInterfaceView>[] = [
  linkColumn("Node", "node", ({ node }) => node),
  { name: "Adapter", value: ({ adapter }) => adapter },
  stateColumn(({ state }) => state),
  { name: "Addresses", value: ({ addresses }) => addresses.join(", "), isMinor: true },
  reasonColumn(({ reason }) => reason.text),
];

const subjectOf = ({ name, state, isLink }: NetworkView): Subject => ({ name, state, isLink });

export function List() {
  const networks = useAnswer("network list", "", FOLLOWING);
  const interfaces = useAnswer("interface list", "", FOLLOWING);
  if (networks.value === null) return <Waiting of={networks} />;
  if (interfaces.value === null) return <Waiting of={interfaces} />;
  return (
    <>
      <Table<NetworkView>
        name="Networks"
        rows={networks.value}
        keyOf={({ id }) => id}
        objects={{ kind: "network", subjectOf }}
        columns={[
          nameColumn("network"),
          stateColumn(({ state }) => state),
          { name: "Subnets", value: ({ prefixes }) => prefixes.join(", "), isMinor: true },
          { name: "Cluster traffic", value: ({ isLink }) => (isLink ? "Yes" : "No"), isMinor: true },
          reasonColumn(({ reason }) => reason.text),
        ]}
        empty="There are no networks: all nodes run on one machine."
      />
      {networks.value.length > 0 && <Connectivity networks={networks.value} interfaces={interfaces.value} />}
    </>
  );
}

export function One({ params: { name = "", tab } }: PageProps) {
  const answer = useAnswer("network show", name, FOLLOWING);
  const all = useAnswer("interface list", "", FOLLOWING).value ?? [];
  const network = answer.value;
  if (network === null) return <Missing kind="network" name={name} of={answer} />;
  const own = all.filter((one) => one.network === network.name);
  return (
    <ObjectPage kind="network" subject={subjectOf(network)} tab={tab} where={network.prefixes.join(", ")}>
      <Summary state={network.state} text={network.reason.text} command={network.reason.command} />
      <Card title="Adapters">
        <Table
          name="Adapters"
          rows={own}
          keyOf={({ id }) => id}
          columns={adapterColumns}
          isPart
          empty="None reported."
        />
      </Card>
      <Connectivity networks={[network]} interfaces={own} />
    </ObjectPage>
  );
}

interface ConnectivityProps {
  readonly networks: readonly NetworkView[];
  readonly interfaces: readonly NetworkInterfaceView[];
}

/** For each network, which node hears which: a cable that works in one direction only is seen at once. */
function Connectivity({ networks, interfaces }: ConnectivityProps) {
  return (
    <Card title="Connectivity">
      <p class="legend">
        Each row shows which nodes that node can hear.{" "}
        {(["hears", "silent", "unknown"] as const).map((one) => (
          <span key={one}>
            <StateIcon variant={cells[one].variant} /> {cells[one].description}
          </span>
        ))}
      </p>
      <div class="grids">
        {networks.map(({ id, name }) => (
          <Grid key={id} name={name} interfaces={interfaces.filter((one) => one.network === name)} />
        ))}
      </div>
    </Card>
  );
}

function Grid({ name, interfaces }: { readonly name: string; readonly interfaces: readonly NetworkInterfaceView[] }) {
  const on = nodes.value.map((node) => node.name).filter((node) => interfaces.some((one) => one.node === node));
  return (
    <div class={`grid ${on.length > MANY ? "many" : ""}`}>
      <h3>{name}</h3>
      <div class="rows">
        <table aria-label={`Who hears whom on ${name}`}>
          <thead>
            <tr>
              <th scope="col">hears</th>
              {on.map((node) => (
                <th key={node} scope="col">
                  {node}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {on.map((node) => (
              <tr key={node}>
                <th scope="row">{node}</th>
                {on.map((other) => (
                  <Cell key={other} interfaces={interfaces} node={node} other={other} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </div>
  );
}

interface CellProps {
  readonly interfaces: readonly NetworkInterfaceView[];
  readonly node: string;
  readonly other: string;
}

function Cell({ interfaces, node, other }: CellProps) {
  if (node === other) return <td class="self">–</td>;
  const { variant, description: phrase } = cells[hearingOf(interfaces, node, other)];
  const text = `${node} ${phrase} ${other}`;
  return (
    <td title={text}>
      <StateIcon variant={variant} />
      <span class="unseen">{text}</span>
    </td>
  );
}
