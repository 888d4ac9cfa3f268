import { LINKS_MAX } from "../identifiers.ts";
import { ResumeFailback } from "../states.ts";
import { command } from "./declaration.ts";
import type { Field } from "./field.ts";
import { as, data, flag, name, names, optional, orNone, properties, reversible } from "./field.ts";

const node = name("the node");
/** true = FailbackGroupsImmediately. */
const failback: Field<boolean | ResumeFailback, false> = {
  ...data<boolean | ResumeFailback>("whether the roles that were drained come back", {
    anyOf: [{ type: "boolean" }, { type: "string", enum: Object.keys(ResumeFailback) }],
  }),
  written: {
    choices: { none: "DoNotFailbackGroups", now: "FailbackGroupsImmediately", policy: "FailbackGroupsPerPolicy" },
    same: { none: false, now: true },
  },
};

/** Nodes: who is one, and what it may host. */
export const nodeCommands = {
  "node.set": command({
    names: [{ name: "node set", doneMessage: "Changed node {node}." }],
    api: "PATCH /nodes/:node",
    lock: "none",
    description: "Set properties, the site a node is in, or its addresses",
    fields: {
      node,
      properties: optional(properties("node")),
      faultDomain: optional(as("site", orNone(name("the site, rack or chassis it is in; none to clear")))),
      addresses: optional(names("where the other nodes reach it: one address for each link, in order", LINKS_MAX)),
    },
  }),
  "node.pause": command({
    names: [
      {
        name: "node drain",
        description: "Move all roles off a node, and pause it",
        sets: { drain: true },
        doneMessage: "Node {node} is drained. Undo with: muster node resume {node}",
      },
      {
        name: "node pause",
        isHidden: true,
        description: "Keep new roles off a node; its current roles stay",
        sets: { drain: false },
        without: ["target", "force", "retry"],
        doneMessage: "Node {node} is paused. Undo with: muster node resume {node}",
      },
    ],
    api: "POST /nodes/:node/pause",
    lock: "none",
    description: "Pause a node; with drain, also move its roles away",
    fields: {
      node,
      drain: optional(flag("move its roles to other nodes")),
      target: optional(as("to", name("the preferred target node"))),
      force: optional(flag("also stop locked roles and guests that cannot migrate, and start them elsewhere")),
      retry: optional(flag("when a role cannot leave, try again as soon as another node can take it")),
    },
    settles: "drained",
  }),
  "node.resume": command({
    names: [{ name: "node resume", sets: { stopping: true }, doneMessage: "Node {node} hosts roles again." }],
    api: "POST /nodes/:node/resume",
    lock: "none",
    description: "Let a node host roles again",
    fields: {
      node,
      failback: optional(failback),
      stopping: optional(flag("also cancel a prepared stop")),
    },
    settles: "broughtBack",
  }),
  /** Anything that the node ran on hold, or outside the cluster, may start elsewhere. */
  "node.declareOff": command({
    names: [{ name: "node declare-off", doneMessage: "Node {node} counts as off. What it ran is started elsewhere." }],
    api: "POST /nodes/:node/declare-off",
    lock: "none",
    description: "Declare an unreachable machine powered off, so that its roles can start elsewhere",
    fields: { node },
  }),
  "node.clearQuarantine": command({
    names: [{ name: "node clear-quarantine", isHidden: true, doneMessage: "Node {node} is no longer quarantined." }],
    api: "POST /nodes/:node/clear-quarantine",
    lock: "none",
    description: "Let a node host roles again that left the cluster too often",
    fields: { node },
  }),
  /** Announces that a node's service is about to stop: its roles leave (DrainOnShutdown) and its vote moves. */
  "node.shutdown": command({
    names: [
      {
        name: "node prepare-stop",
        isHidden: true,
        without: ["final", "keepMachines"],
        doneMessage: "The service of node {node} can be stopped now. Undo with: muster node resume {node}",
      },
    ],
    api: "POST /nodes/:node/shutdown",
    lock: "none",
    description: "Move roles and vote away from a node whose service is about to stop",
    fields: {
      node,
      drain: optional(reversible("keep-roles", flag("move its roles to other nodes; default: DrainOnShutdown"))),
      final: optional(flag("its service stops in any case: that cannot be taken back")),
      keepMachines: optional(
        flag("its service restarts: virtual machines with a resiliency period keep running there"),
      ),
    },
    settles: "mayStop",
  }),
  "node.add": command({
    names: [],
    api: "POST /nodes",
    lock: "none",
    description: "Add a node to the configuration",
    fields: {
      name: node,
      addresses: optional(
        data<readonly string[]>("where the other nodes reach it, one address in each link", {
          type: "array",
          items: { type: "string", maxLength: 45 },
          minItems: 1,
          maxItems: LINKS_MAX,
        }),
      ),
      machine: optional(
        data<string>("the fingerprint of the machine's key", { type: "string", pattern: "^[0-9a-f]{64}$" }),
      ),
    },
  }),
  /** The first step of `muster node replace`. The next machine that joins with the node's name becomes the node. */
  "node.replace": command({
    names: [],
    api: "POST /nodes/:node/replace",
    lock: "configuration",
    description:
      "Remove the machine of a lost node and replace the keys; the node keeps its settings for a new machine",
    fields: { node },
  }),
  "node.evict": command({
    names: [{ name: "node remove", doneMessage: "Removed node {node} from the cluster." }],
    api: "DELETE /nodes/:node",
    lock: "configuration",
    description: "Remove a node from the cluster, with its vote and owner list entries",
    fields: {
      node,
      force: optional(flag("even if it is down or not drained. This also replaces the cluster's keys and root token")),
      keepKeys: optional(flag("do not replace the keys, because its disk is erased or destroyed")),
    },
  }),
};
