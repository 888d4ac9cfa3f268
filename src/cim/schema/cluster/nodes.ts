import { nodeProperties } from "../../../model/properties.ts";
import { NodeDrainStatus, NodeState } from "../../../model/states.ts";
import type { ResumeFailback } from "../../../model/states.ts";
import type { NodeView } from "../../../model/views.ts";
import type { CimClass, CimMethod } from "../definition.ts";
import { caption, nameKey, numberOf, optional, reason, stateFrom, status, textOf, timeOut } from "../parts.ts";
import { fromTable } from "../tables.ts";
import { ask, command } from "./asking.ts";

const STATUS: Readonly<Record<NodeState, string>> = {
  StateUnknown: "Unknown",
  Up: "OK",
  Down: "No Contact",
  Paused: "Degraded",
  Joining: "Starting",
};
const DRAIN = { None: 0, Drain: 1, ForceDrain: 2 };
const FAILBACKS: readonly ResumeFailback[] = [
  "DoNotFailbackGroups",
  "FailbackGroupsImmediately",
  "FailbackGroupsPerPolicy",
];

const methods: readonly CimMethod<NodeView>[] = [
  {
    name: "Pause",
    about: "Places nothing more on it; with DrainType, its roles move to other nodes.",
    parameters: [
      optional("DrainType", "Whether its roles leave, and also those that are locked.", {
        type: "uint32",
        words: DRAIN,
      }),
      optional("TargetNode", "The preferred target node."),
      timeOut,
    ],
    asks: (given, { name }) => {
      const drain = numberOf(given, "DrainType") ?? DRAIN.None;
      const target = textOf(given, "TargetNode");
      return [
        command({
          verb: "node.pause",
          node: name,
          drain: drain !== DRAIN.None,
          ...(drain === DRAIN.ForceDrain ? { force: true } : {}),
          ...(target === undefined ? {} : { target }),
        }),
      ];
    },
  },
  {
    name: "Resume",
    about: "Lets it host roles again.",
    parameters: [
      optional("FailbackType", "Whether the roles that had left come back.", {
        type: "uint32",
        words: Object.fromEntries(FAILBACKS.map((word, number) => [word, number])),
      }),
    ],
    asks: (given, { name }) => {
      const failback = FAILBACKS[numberOf(given, "FailbackType") ?? -1];
      return [command({ verb: "node.resume", node: name, ...(failback === undefined ? {} : { failback }) })];
    },
  },
];

export const node: CimClass<NodeView> = {
  name: "MSCluster_Node",
  about: "A machine of the cluster.",
  properties: [
    nameKey,
    caption,
    {
      name: "Id",
      type: "string",
      about: "It stays the same when the name changes.",
      read: ({ id }) => String(id),
    },
    stateFrom(NodeState),
    status(({ state }) => STATUS[state]),
    reason,
    {
      name: "NodeDrainTarget",
      type: "string",
      about: "The target node of its drain, if one was specified.",
      read: ({ drainTarget }) => drainTarget,
    },
    {
      name: "NodeDrainStatus",
      type: "uint32",
      words: NodeDrainStatus,
      about: "Whether its roles are leaving.",
      read: ({ drainStatus }) => NodeDrainStatus[drainStatus],
    },
    ...fromTable<NodeView>(nodeProperties, { NodeDrainTarget: null, NodeDrainStatus: null, NodeName: null }),
  ],
  methods,
  all: (read) => ask(read, "node list"),
  find: (read, name) => ask(read, "node show", name),
  change: ({ name }, { properties }) => [command({ verb: "node.set", node: name, properties })],
};
