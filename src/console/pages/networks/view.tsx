import type { NetworkInterfaceView, NetworkView } from "../../../model/views.ts";
import { useAnswer } from "../../data/answers.ts";
import { nodes } from "../../data/live.ts";
import { Find, isFound } from "../../parts/Find.tsx";
import { Picture } from "../../parts/Picture.tsx";
import { StateMark } from "../../parts/StateMark.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { hearingOf } from "./hearing.ts";
import type { Hearing } from "./hearing.ts";

const cells: Readonly<Record<Hearing, { readonly look: string; readonly sign: string; readonly words: string }>> = {
  hears: { look: "good", sign: "●", words: "hears" },
  silent: { look: "bad", sign: "×", words: "does not hear" },
  unknown: { look: "unknown", sign: "?", words: "may or may not hear" },
  apart: { look: "off", sign: "", words: "shares no network with" },
};

/** From so many nodes on, names stand upright and cells are small. */
const MANY = 12;

const columns: readonly Column<NetworkInterfaceView>[] = [
  { name: "Node", value: ({ node }) => node },
  { name: "Adapter", value: ({ adapter }) => adapter },
  { name: "Network", value: ({ network }) => network },
  { name: "State", value: ({ state }) => state, cell: ({ state }) => <StateMark state={state} /> },
  { name: "Hears", value: ({ hears }) => (hears === null ? "unknown" : hears.join(", ") || "no node") },
  { name: "Addresses", value: ({ addresses }) => addresses.join(", "), isMinor: true },
  { name: "Why", value: ({ reason }) => reason.text, isMinor: true },
];

/** For each network, which node hears which: a cable that works in one direction only is seen at once. */
export function View() {
  const networks = useAnswer("network list", "", ["network", "interface", "node"]).value;
  const interfaces = useAnswer("interface list", "", ["network", "interface", "node"]).value;
  if (networks.value === null) return <Waiting of={networks} />;
  if (interfaces.value === null) return <Waiting of={interfaces} />;
  if (networks.value.length === 0) return <p>There are no networks: all nodes run on one machine.</p>;
  const all = interfaces.value;
  const found = networks.value.filter(({ name, prefixes }) => isFound([name, ...prefixes, ...nodesOn(all, name)]));
  return (
    <Picture
      label="Who hears whom"
      find={<Find label="Find a network or node" shown={found.length} all={networks.value.length} />}
      table={
        <Table
          name="Adapters"
          rows={all.filter(({ network }) => found.some(({ name }) => name === network))}
          hasFind={false}
          keyOf={({ id }) => id}
          columns={columns}
          empty="The nodes have reported no adapters yet."
        />
      }
    >
      <p class="legend">
        Each row shows which nodes that node can hear.{" "}
        {(["hears", "silent", "unknown"] as const).map((one) => (
          <span key={one}>
            <span class={`hearing ${cells[one].look}`}>{cells[one].sign}</span> {cells[one].words}
          </span>
        ))}
      </p>
      <div class="grids">
        {found.map((network) => (
          <Grid key={network.id} network={network} interfaces={all.filter((one) => one.network === network.name)} />
        ))}
      </div>
    </Picture>
  );
}

function nodesOn(interfaces: readonly NetworkInterfaceView[], network: string): string[] {
  return interfaces.filter((one) => one.network === network).map(({ node }) => node);
}

function Grid({
  network: { name, state, prefixes, isLink, reason },
  interfaces,
}: {
  readonly network: NetworkView;
  readonly interfaces: readonly NetworkInterfaceView[];
}) {
  const on = nodes.value.map((node) => node.name).filter((node) => interfaces.some((one) => one.node === node));
  return (
    <section class={`grid ${on.length > MANY ? "many" : ""}`}>
      <h2>
        <StateMark state={state} isBare /> {name}
      </h2>
      <p class="quiet">
        {prefixes.join(", ")}
        {isLink && ". Carries cluster traffic."}
      </p>
      {state !== "Up" && <p>{reason.text}</p>}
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
    </section>
  );
}

interface CellProps {
  readonly interfaces: readonly NetworkInterfaceView[];
  readonly node: string;
  readonly other: string;
}

function Cell({ interfaces, node, other }: CellProps) {
  if (node === other) return <td class="self">–</td>;
  const { look, sign, words } = cells[hearingOf(interfaces, node, other)];
  const text = `${node} ${words} ${other}`;
  return (
    <td title={text}>
      <span class={`hearing ${look}`} aria-hidden="true">
        {sign}
      </span>
      <span class="unseen">{text}</span>
    </td>
  );
}
