import { Split } from "lucide-preact";
import type { BalancingView, HostView } from "../../../nlb/core/views.ts";
import { hostName } from "../../actions/balancing.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { session } from "../../data/session.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { lengthText } from "../../parts/Age.tsx";
import { Card } from "../../parts/Card.tsx";
import { stateColumn } from "../../parts/columns.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Fix } from "../../parts/Fix.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { Events } from "./Events.tsx";
import { RuleShares } from "./RuleShares.tsx";

const EVERY_MS = 1_000;
/** Heartbeats come more often. */
const HEARD_NOW_MS = 2_000;

const hostColumns: readonly Column<HostView>[] = [
  { name: "Host", value: hostName, cell: (host) => <strong>{hostName(host)}</strong> },
  stateColumn(({ state }) => state),
  { name: "Address", value: ({ address }) => address ?? "", isMinor: true },
  {
    name: "Last heard",
    value: ({ heardAgoMs }) => heardAgoMs ?? -1,
    cell: ({ heardAgoMs }) =>
      heardAgoMs === null ? "" : heardAgoMs < HEARD_NOW_MS ? "now" : `${lengthText(heardAgoMs)} ago`,
    isMinor: true,
  },
];

/** Hosts that share addresses: which takes how much of what, and why one takes nothing. */
export function View() {
  const answer = useFresh(() => call<BalancingView>("GET", "/nlb/status"), "status", { everyMs: EVERY_MS });
  if (answer.value === null) return answer.refusal?.status === 409 ? <NoHost /> : <Waiting of={answer} />;
  const { hosts, rules, cluster, isConverged } = answer.value;
  const nameOf = (id: number): string => hostName(hosts.find((host) => host.id === id) ?? { id, name: null });
  const serving = hosts.filter(({ isMember }) => isMember).length;
  return (
    <>
      <Toolbar kinds={["nlb rule", "nlb address", "nlb"]} />
      <Notice variant={isConverged && serving === hosts.length ? "good" : "warn"}>
        {serving} of {hosts.length} hosts are serving {cluster.name || cluster.primaryAddress}
        {isConverged ? "." : " (converging)."}
      </Notice>
      {answer.refusal !== null && <Waiting of={answer} />}
      {hosts.map((host) => (
        <Problem key={host.id} host={host} />
      ))}
      <div class="columns">
        <div class="stack">
          <Card title="Hosts">
            <Table
              name="Hosts"
              rows={hosts}
              keyOf={({ id }) => String(id)}
              columns={hostColumns}
              objects={{
                kind: "nlb host",
                subjectOf: (host) => ({ name: hostName(host), state: host.state }),
                buttons: 1,
              }}
              isPart
              empty="No hosts."
            />
          </Card>
          <Card title="Port rules">
            {rules.length === 0 && <p class="quiet">No port rules: the default host handles all traffic.</p>}
            {rules.map((rule) => (
              <RuleShares key={rule.key} rule={rule} nameOf={nameOf} />
            ))}
          </Card>
        </div>
        <div class="stack">
          <Addresses cluster={cluster} />
          <Events />
        </div>
      </div>
    </>
  );
}

function Addresses({
  cluster: { primaryAddress, additionalAddresses, operationMode },
}: Pick<BalancingView, "cluster">) {
  return (
    <Card title="Addresses">
      <p>
        <code>{primaryAddress}</code> <span class="quiet">primary, {operationMode} mode</span>
      </p>
      <Table
        name="Addresses"
        rows={additionalAddresses}
        keyOf={(address) => address}
        columns={[{ name: "Additional address", value: (address) => address, isWide: true }]}
        objects={{ kind: "nlb address", subjectOf: (name) => ({ name }) }}
        isPart
        empty={null}
      />
    </Card>
  );
}

function Problem({ host }: { readonly host: HostView }) {
  if (host.why === null) return null;
  return (
    <Notice variant="warn">
      <span>
        <strong>{hostName(host)}:</strong> {host.why.text}
      </span>
      <Fix command={host.why.next} variant="" />
    </Notice>
  );
}

/** Load balancing is another cluster: its hosts need not be nodes. */
function NoHost() {
  const { node = "", addresses = [] } = session.value ?? {};
  const others = addresses.filter((one) => one.node !== null && one.node !== node);
  return (
    <Empty icon={Split} title={`${node} does not balance load`}>
      Load balancing spreads the clients of one address across several machines. Run this on the first one:{" "}
      <CommandLine line="muster nlb create --adapter NAME --address ADDRESS/LENGTH" />
      {others.length > 0 && " Or look on another node: "}
      {others.map(({ node: other, url }) => (
        <a key={url} class="other" href={`${url}/balancing`}>
          {other}
        </a>
      ))}
    </Empty>
  );
}
