import { useState } from "preact/hooks";
import type { BalancingView, HostView, RuleView } from "../../../nlb/core/views.ts";
import { call } from "../../data/api.ts";
import { useOften } from "../../data/often.ts";
import { session } from "../../data/session.ts";
import { lengthText } from "../../parts/Age.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Find, isFound } from "../../parts/Find.tsx";
import { Picture } from "../../parts/Picture.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { Events } from "./Events.tsx";
import { HostAction } from "./HostAction.tsx";
import { HostMark } from "./HostMark.tsx";
import { NewRule } from "./NewRule.tsx";
import { percent, RuleShares } from "./RuleShares.tsx";

const EVERY_MS = 1_000;
/** Heartbeats come more often. */
const HEARD_NOW_MS = 2_000;

const hostName = ({ id, name }: Pick<HostView, "id" | "name">): string => name ?? `host ${id}`;

/** @param nameOf also of hosts that are known by their number alone */
const hostColumns = (nameOf: (host: number) => string): readonly Column<HostView>[] => [
  { name: "Host", value: hostName },
  { name: "State", value: ({ state }) => state, cell: (host) => <HostMark host={host} /> },
  {
    name: "Last heard",
    value: ({ heardAgoMs }) => heardAgoMs ?? -1,
    cell: ({ heardAgoMs }) =>
      heardAgoMs === null ? "" : heardAgoMs < HEARD_NOW_MS ? "now" : `${lengthText(heardAgoMs)} ago`,
    isMinor: true,
  },
  { name: "Address", value: ({ address }) => address ?? "", isMinor: true },
  ...(session.value?.access === "Full"
    ? [{ name: "Action", value: () => "", cell: (host: HostView) => <HostAction host={host} nameOf={nameOf} /> }]
    : []),
];

interface Part {
  readonly rule: RuleView;
  readonly host: string;
  readonly share: RuleView["shares"][number];
}

const partColumns: readonly Column<Part>[] = [
  { name: "Rule", value: ({ rule }) => rule.key },
  { name: "Host", value: ({ host }) => host },
  { name: "Share", value: ({ share }) => share.parts / share.of, cell: ({ share }) => percent(share) },
  { name: "Weight", value: ({ share }) => share.weight ?? "equal", isMinor: true },
  { name: "State", value: ({ share }) => share.state },
  { name: "Health", value: ({ share }) => (share.isHealthy ? "healthy" : "unhealthy") },
];

/** Hosts that share addresses: who takes how much of what, and why one takes nothing. */
export function View() {
  const answer = useOften(() => call<BalancingView>("GET", "/nlb/status"), EVERY_MS).value;
  const [isMaking, setMaking] = useState(false);
  if (answer.value === null) return answer.refusal?.status === 409 ? <NoHost /> : <Waiting of={answer} />;
  const status = answer.value;
  const { hosts, rules, cluster, isConverged } = status;
  const nameOf = (id: number): string => hostName(hosts.find((host) => host.id === id) ?? { id, name: null });
  const serving = hosts.filter(({ isMember }) => isMember).length;
  const isWell = isConverged && serving === hosts.length;
  const found = rules.filter(({ key, shares }) => isFound([key, ...shares.map(({ host }) => nameOf(host))]));
  const parts = found.flatMap((rule) => rule.shares.map((share) => ({ rule, share, host: nameOf(share.host) })));
  return (
    <>
      <p class={`verdict ${isWell ? "good" : "warn"}`}>
        {serving} of {hosts.length} hosts are serving {cluster.name}
        {isConverged ? "." : " (converging)."}
      </p>
      <p class="quiet">Addresses: {[cluster.primaryAddress, ...cluster.additionalAddresses].join(", ")}</p>
      {answer.refusal !== null && <Waiting of={answer} />}
      <Table name="Hosts" rows={hosts} keyOf={({ id }) => String(id)} columns={hostColumns(nameOf)} empty="No hosts." />
      <Problems hosts={hosts} />
      <h2>Port rules</h2>
      <Picture
        label="Load shares"
        find={<Find label="Find a rule or host" shown={found.length} all={rules.length} />}
        table={
          <Table
            name="Shares"
            hasFind={false}
            rows={parts}
            keyOf={({ rule, share }) => `${rule.key} ${share.host}`}
            columns={partColumns}
            empty="No port rules: the default host handles all traffic."
          />
        }
      >
        {rules.length === 0 && <p>No port rules: the default host handles all traffic.</p>}
        {found.map((rule) => (
          <RuleShares key={rule.key} rule={rule} nameOf={nameOf} />
        ))}
      </Picture>
      {session.value?.access === "Full" && (
        <p>
          <button type="button" onClick={() => setMaking(true)}>
            New port rule
          </button>
        </p>
      )}
      <Events />
      {isMaking && <NewRule cluster={cluster} onClose={() => setMaking(false)} />}
    </>
  );
}

function Problems({ hosts }: { readonly hosts: readonly HostView[] }) {
  const helped = hosts.flatMap((host) => (host.why === null ? [] : [{ host, why: host.why }]));
  if (helped.length === 0) return null;
  return (
    <ul class="problems">
      {helped.map(({ host, why: { text, next } }) => (
        <li key={host.id}>
          {hostName(host)}: {text}
          {next !== null && <CommandLine line={next} />}
        </li>
      ))}
    </ul>
  );
}

/** Load balancing is another cluster: its hosts need not be nodes. */
function NoHost() {
  const { node = "", addresses = [] } = session.value ?? {};
  const others = addresses.filter((one) => one.node !== null && one.node !== node);
  return (
    <>
      <p>{node} is not a member of a load balancing cluster.</p>
      {others.length > 0 && (
        <p>
          Try another node:{" "}
          {others.map(({ node: other, url }) => (
            <a key={url} class="other" href={`${url}/balancing`}>
              {other}
            </a>
          ))}
        </p>
      )}
      <p>
        To create one: <CommandLine line="muster nlb create --adapter NAME --address ADDRESS/LENGTH" />
      </p>
    </>
  );
}
