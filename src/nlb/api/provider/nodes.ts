import type { CimClass, CimMethod, Given, Request } from "../../../cim/schema/definition.ts";
import { needed, numberOf, status, textOf } from "../../../cim/schema/parts.ts";
import { MusterError } from "../../../model/errors.ts";
import { ruleKey } from "../../core/parameters.ts";
import { HostStateCode } from "../../core/states.ts";
import type { CommandRequest, HostOutcome } from "../../host/facade.ts";
import { refusalOf } from "../../host/refusals.ts";
import { inspect, nameOf } from "./view.ts";
import type { NodeView } from "./view.ts";

/** Windows' words for rules of all addresses, and for every rule of a port. */
const ALL_RULE = "255.255.255.255";
const EVERY_ADDRESS = "0.0.0.0";
const EVERY_PORT = 0xffffffff;

type Verb = CommandRequest["verb"];

function commanding(verb: Verb, rule: string | null, { host }: NodeView): Request {
  return { method: "POST", path: "/command", body: { verb, rule, hosts: [host.id], deadlineMs: null } };
}

/** The number that Windows' tools know for what a host did. @throws MusterError it refused */
const codeFor = (verb: Verb) => (answer: unknown) => {
  const outcomes = answer as readonly HostOutcome[];
  const refused = outcomes.map((one) => refusalOf(verb, one)).find((one) => one !== null);
  if (refused !== undefined) throw refused;
  return outcomes[0]?.code ?? 0;
};

function ofHost(name: string, verb: Verb, about: string): CimMethod<NodeView> {
  return {
    name,
    about,
    parameters: [],
    asks: (_given, view) => [commanding(verb, null, view)],
    returns: codeFor(verb),
  };
}

const port = needed("Port", "Any port of the rule; 4294967295 = all rules.", { type: "uint32" });
const address = needed(
  "VirtualIpAddress",
  `The rule's address; ${ALL_RULE} = all addresses, ${EVERY_ADDRESS} = any rule.`,
);

/** @throws MusterError no rule has the port */
function rulesFor(given: Given, { status }: NodeView): readonly (string | null)[] {
  const wanted = numberOf(given, "Port")!;
  const where = textOf(given, "VirtualIpAddress") ?? ALL_RULE;
  if (wanted === EVERY_PORT) return [null];
  const found = status.cluster.rules.filter(
    ({ virtualAddress, startPort, endPort }) =>
      startPort <= wanted && wanted <= endPort && (where === EVERY_ADDRESS || where === (virtualAddress ?? ALL_RULE)),
  );
  if (found.length === 0)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "Port", problem: `no rule for ${where} has ${wanted}` });
  return found.map(ruleKey);
}

function ofRule(name: string, verb: Verb, about: string): CimMethod<NodeView>[] {
  const common: Omit<CimMethod<NodeView>, "name" | "parameters"> = {
    about,
    asks: (given, view) => rulesFor(given, view).map((rule) => commanding(verb, rule, view)),
    returns: codeFor(verb),
  };
  return [
    { ...common, name, parameters: [port] },
    { ...common, name: `${name}Ex`, parameters: [address, port] },
  ];
}

export const node: CimClass<NodeView> = {
  name: "MicrosoftNLB_Node",
  about: "A host that takes part in load balancing. The one that answers comes first.",
  properties: [
    {
      name: "Name",
      type: "string",
      isKey: true,
      about: "The address of the cluster, and the number of the host.",
      read: (view) => nameOf(view, view.host.id),
    },
    { name: "ComputerName", type: "string", about: "The name of the machine.", read: ({ host }) => host.name },
    { name: "DedicatedIPAddress", type: "string", about: "Its own address.", read: ({ host }) => host.address },
    {
      name: "HostPriority",
      type: "uint32",
      about: "Its number; the lowest takes what no rule covers.",
      read: ({ host }) => host.id,
    },
    {
      name: "StatusCode",
      type: "uint32",
      words: HostStateCode,
      about: "Its state; 0 = not responding.",
      read: ({ host }) => host.code ?? 0,
    },
    status<NodeView>(({ host }) => (host.state === "notHeard" ? "Unknown" : host.why === null ? "OK" : "Error")),
    {
      name: "Reason",
      type: "string",
      about: "Muster extension: what is wrong, and the command that helps.",
      read: ({ host: { why } }) => why && (why.next === null ? why.text : `${why.text} Next: ${why.next}`),
    },
  ],
  methods: [
    ofHost("Start", "start", "Starts load balancing on it."),
    ofHost("Stop", "stop", "Stops load balancing on it at once."),
    ofHost("DrainStop", "drainstop", "Stops it when its connections have closed."),
    ofHost("Suspend", "suspend", "Stops it until it is resumed."),
    ofHost("Resume", "resume", "Lets it be started again."),
    ...ofRule("Enable", "enable", "Lets it take part in a rule."),
    ...ofRule("Disable", "disable", "Takes it out of a rule at once."),
    ...ofRule("Drain", "drain", "Takes it out of a rule when its connections have closed."),
  ],
  all: async (read) => {
    const view = await inspect(read);
    const { hosts, self } = view.status;
    const isOther = ({ id }: { readonly id: number }): number => Number(id !== self);
    return [...hosts].sort((one, other) => isOther(one) - isOther(other)).map((host) => ({ ...view, host }));
  },
};
