import type { CimClass, Request } from "../../../cim/schema/definition.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { DEFAULT_RULE, defaultHostRule, ruleKey } from "../../core/parameters.ts";
import type { HostRule, PortRule } from "../../core/parameters.ts";
import { requestFor, some, writable } from "./settings.ts";
import { inspect, nameOf } from "./view.ts";
import type { View } from "./view.ts";

/** Port rules, with Windows' numbers. */

interface RuleView extends View {
  readonly rule: PortRule;
  /** The responding host's settings for the rule. */
  readonly own: HostRule;
}

/** Stands for "all addresses". */
const ALL = "255.255.255.255";
/** The weight that Windows shows when the load is equal. */
const EQUAL_WEIGHT = 50;
const Protocol: Readonly<Record<PortRule["protocol"], number>> = { tcp: 1, udp: 2, both: 3 };
const FilteringMode: Readonly<Record<PortRule["mode"], number>> = { single: 1, multiple: 2, disabled: 3 };
const Affinity: Readonly<Record<PortRule["affinity"], number>> = { none: 0, single: 1, network: 2 };
const PortState = { notFound: 0, enabled: 1, disabled: 2, draining: 3 };

function wordFor(numbers: Readonly<Record<string, number>>, number: unknown): string | undefined {
  return Object.entries(numbers).find(([, one]) => one === number)?.[0];
}

/** Cluster-wide settings. */
function shared(given: PropertyBag): Readonly<Record<string, unknown>> {
  return some({
    endPort: given["EndPort"],
    protocol: wordFor(Protocol, given["Protocol"]),
    mode: wordFor(FilteringMode, given["FilteringMode"]),
    affinity: wordFor(Affinity, given["Affinity"]),
    timeoutMinutes: given["ClientStickinessTimeout"],
  });
}

/** Per-host settings. */
function ofHost(given: PropertyBag): Readonly<Record<string, unknown>> {
  const isEqual = given["EqualLoad"] === true;
  return some({ weight: isEqual ? null : given["LoadWeight"], handlingPriority: given["Priority"] });
}

const changing = (body: unknown): Request => ({ method: "POST", path: "/changes", body });

export const portRule: CimClass<RuleView> = {
  name: "MicrosoftNLB_PortRuleEx",
  about: "Which host takes what comes to some ports.",
  properties: [
    { name: "Name", type: "string", isKey: true, about: "The host's name.", read: (view) => nameOf(view) },
    {
      name: "VirtualIpAddress",
      type: "string",
      isKey: true,
      about: `The address it is for; ${ALL} = all.`,
      read: ({ rule }) => rule.virtualAddress ?? ALL,
    },
    { name: "StartPort", type: "uint32", isKey: true, about: "First port.", read: ({ rule }) => rule.startPort },
    writable({ name: "EndPort", type: "uint32", about: "Last port.", read: ({ rule }) => rule.endPort }),
    writable({
      name: "Protocol",
      type: "uint32",
      words: Protocol,
      about: "What it is for.",
      read: ({ rule }) => Protocol[rule.protocol],
    }),
    writable({
      name: "FilteringMode",
      type: "uint32",
      words: FilteringMode,
      about: "One host, several, or none.",
      read: ({ rule }) => FilteringMode[rule.mode],
    }),
    writable({
      name: "Affinity",
      type: "uint32",
      words: Affinity,
      about: "Whether a client, or its network, keeps its host.",
      read: ({ rule }) => Affinity[rule.affinity],
    }),
    writable({
      name: "ClientStickinessTimeout",
      type: "uint32",
      about: "For how many minutes a client keeps its host after its last connection.",
      read: ({ rule }) => rule.timeoutMinutes,
    }),
    writable({
      name: "EqualLoad",
      type: "boolean",
      about: "This host takes an equal share.",
      read: ({ own }) => own.weight === null,
    }),
    writable({
      name: "LoadWeight",
      type: "uint32",
      about: "Its share otherwise, 0 to 100.",
      read: ({ own }) => own.weight ?? EQUAL_WEIGHT,
    }),
    writable({
      name: "Priority",
      type: "uint32",
      about: "With one host only, the lowest takes everything.",
      read: ({ own }) => own.handlingPriority,
    }),
    {
      name: "PortState",
      type: "uint32",
      words: PortState,
      about: "Whether this host takes part.",
      read: ({ status, rule }) => {
        const found = status.rules.find(({ key }) => key === ruleKey(rule));
        return PortState[found?.shares.find(({ host }) => host === status.self)?.state ?? "notFound"];
      },
    },
  ],
  all: async (read) => {
    const view = await inspect(read);
    const { host } = view.configuration;
    return view.status.cluster.rules.map((rule) => ({
      ...view,
      rule,
      own: host.rules[ruleKey(rule)] ?? defaultHostRule(host.id),
    }));
  },
  change: ({ rule }, { properties }) => {
    const values = shared(properties);
    const key = ruleKey(rule);
    const after = ruleKey({ ...rule, ...(values as Partial<PortRule>) });
    const own = ofHost(properties);
    return [
      ...requestFor({ method: "POST", path: "/changes" }, values, { kind: "setRule", rule: key, values }),
      ...requestFor({ method: "PATCH", path: "/host" }, own, { rules: { [after]: own } }),
    ];
  },
  create: ({ VirtualIpAddress, StartPort }, { properties }) => {
    const virtualAddress = VirtualIpAddress === ALL ? null : VirtualIpAddress;
    const startPort = Number(StartPort);
    const rule = { ...DEFAULT_RULE, virtualAddress, startPort, endPort: startPort, ...shared(properties) };
    return [changing({ kind: "addRule", rule, own: ofHost(properties) })];
  },
  remove: ({ rule }) => [changing({ kind: "deleteRule", rule: ruleKey(rule) })],
};
