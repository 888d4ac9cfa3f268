import { invalid, MusterError } from "../../model/errors.ts";
import { JOIN_TOKENS_PREFIX, KEY_PHASES } from "../../model/keys.ts";
import type { KeyRotation, KeyStep } from "../../model/keys.ts";
import type { NodeRecord } from "../../model/objects.ts";
import { isSealed } from "../../model/secrets.ts";
import { muster } from "../../model/text/quote.ts";
import { hostsOf } from "../networks/links.ts";
import { findNode, requireBag } from "../state/resolve.ts";
import { replaceSealed } from "../state/sealed-values.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { NO_REACTION, logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { sealUnsorted } from "./unsorted-values.ts";

/** The rotation of keys as the log records it. core/answers/keys.ts decides what each node does next. */

export const keysHandlers = {
  "cluster.rotateKeys": requestRotation,
  "keys.record": recordStep,
} satisfies Partial<Handlers>;

const isHash = (value: unknown): boolean => typeof value === "string" && /^[0-9a-f]{64}$/.test(value);

function requestRotation({ state }: Configuring): Reaction {
  const hosts = hostsOf(state);
  if (hosts.length === 0)
    throw new MusterError("MUSTER_KEYS_UNAVAILABLE", {
      problem: "all nodes of this cluster share one directory on one machine",
      next: "Make a backup, and restore it into a new cluster: muster cluster restore FILE --key KEY",
    });
  const unknown = hosts.find(({ machine: fingerprint }) => fingerprint === undefined)?.name;
  if (unknown !== undefined)
    throw new MusterError("MUSTER_KEYS_UNAVAILABLE", {
      problem: `${unknown} has not been up since the upgrade, so it could not prove who it is`,
      next: `Start it, or remove it: ${muster`node remove ${unknown} --force`}`,
    });
  const { keys: before, evictedAtWallMs: lastRemovalMs = 0 } = state.tables.cluster.get(ONLY)!;
  if (before !== undefined && before.phase !== "done" && before.lastRemovalMs === lastRemovalMs)
    return () => "A rotation is already under way.";
  const number = (before?.number ?? 0) + 1;
  const generation = before?.generation ?? 0;
  const { keysLeftOn: _covered, ...cluster } = state.tables.cluster.get(ONLY)!;
  const keys: KeyRotation = { number, phase: "requested", id: "", generation, pending: [], lastRemovalMs };
  state.tables.cluster.put(ONLY, { ...cluster, keys });
  return (context) => {
    const down = hosts.filter(({ id }) => context.node(id).state === "Down").map(({ name }) => name);
    const later = down.length === 0 ? "" : ` Nodes that are down fetch them when they start: ${down.join(", ")}.`;
    logChanged(context, null, `The keys of the cluster are being replaced.${later}`);
    return null;
  };
}

function recordStep({ state }: Configuring, command: CommandOf<"keys.record">): Reaction {
  const step = requireBag(command.step, "step") as unknown as KeyStep;
  const rotation = state.tables.cluster.get(ONLY)!.keys;
  switch (step.kind) {
    case "identify": {
      const node: NodeRecord = findNode(state, Number.isInteger(step.node) ? String(step.node) : null);
      if (!isHash(step.machine)) throw invalid("step", "a fingerprint is required");
      if (node.machine === undefined) state.tables.nodes.put(String(node.id), { ...node, machine: step.machine });
      return NO_REACTION;
    }
    case "propose": {
      const { number, id, generation } = step;
      if (!isHash(id) || !Number.isSafeInteger(generation))
        throw invalid("step", "a hash and a generation are required");
      // Once a node may use the keys, they are no longer exchanged for others.
      if (rotation?.number === number && (rotation.phase === "requested" || rotation.phase === "distributing"))
        put(state, { ...rotation, phase: "distributing", id, generation, pending: [...state.nodeIds()] });
      return NO_REACTION;
    }
    case "confirm": {
      const isLate = rotation?.phase === "done" && step.phase === "retiring";
      if (rotation !== undefined && rotation.id === step.id && (rotation.phase === step.phase || isLate))
        put(state, { ...rotation, pending: rotation.pending.filter((node) => node !== step.node) });
      return NO_REACTION;
    }
    case "advance":
      return rotation !== undefined && rotation.id === step.id && rotation.phase === step.phase
        ? advance(state, rotation)
        : NO_REACTION;
    case "seal":
      return sealUnsorted(state, step.values);
    case "reseal":
      reseal(state, step.values);
      return NO_REACTION;
    default:
      throw invalid("step", "its kind is not known");
  }
}

function advance(state: ClusterState, rotation: KeyRotation): Reaction {
  if (rotation.phase === "requested" || rotation.phase === "done") return NO_REACTION;
  const phase = KEY_PHASES[KEY_PHASES.indexOf(rotation.phase) + 1]!;
  put(state, { ...rotation, phase, pending: phase === "done" ? rotation.pending : [...state.nodeIds()] });
  // The old root token could make join tokens until now, and each of them would get the new keys.
  if (phase === "retiring")
    for (const key of state.tables.keys.keys().filter((one) => one.startsWith(JOIN_TOKENS_PREFIX)))
      state.tables.keys.remove(key);
  if (phase !== "done") return NO_REACTION;
  return (context) => {
    logChanged(context, null, "The keys of the cluster were replaced. The old ones are no longer accepted.");
    return null;
  };
}

/** The secrets stay the same, so nothing that runs is affected. */
function reseal(state: ClusterState, values: unknown): void {
  const isPair = (pair: unknown): pair is [string, string] =>
    Array.isArray(pair) && pair.length === 2 && pair.every((one) => typeof one === "string" && isSealed(one));
  if (!Array.isArray(values) || !values.every(isPair)) throw invalid("step", "pairs of encrypted values are required");
  const replacements = new Map(values);
  replaceSealed(state, (sealed) => replacements.get(sealed) ?? sealed);
}

function put({ tables: { cluster } }: ClusterState, keys: KeyRotation): void {
  cluster.put(ONLY, { ...cluster.get(ONLY)!, keys });
}
