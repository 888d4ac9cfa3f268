import { describeResourceTypes } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { Refusal } from "../engine/corosync/engine.ts";
import type { LeaseHost } from "../lease/thread/host.ts";
import { parseAgentName } from "../model/agents.ts";
import type { NodeFinding } from "../model/findings.ts";
import type { NodeId } from "../model/identifiers.ts";
import type { NodeTypes } from "../model/views.ts";
import type { AlertSender } from "./alert-sender.ts";
import type { DiskWatch } from "./disk-watch.ts";
import type { EngineSource } from "./engines.ts";
import type { Fencing } from "./fencing.ts";
import { leaseFindings } from "./lease-findings.ts";
import type { PeerWatch } from "./peer-watch.ts";
import type { UnitWatch } from "./unit-watch.ts";
import { watchdogProblem } from "./watchdog.ts";
import type { WitnessSight } from "./witness-sight.ts";

/** What a node looks at to find out whether it is well; null = it does not have that. */
export interface Checked {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly state: ClusterState;
  readonly engines: Pick<EngineSource, "configurationProblem" | "refused" | "isRealTime">;
  readonly sight: Pick<WitnessSight, "problem">;
  readonly disk: Pick<DiskWatch, "problem"> | null;
  readonly fencing: Pick<Fencing, "problems"> | null;
  readonly lease: Pick<LeaseHost, "watchdog" | "late" | "realTimeProblem"> | null;
  readonly peers: Pick<PeerWatch, "found"> | null;
  readonly units: Pick<UnitWatch, "problem">;
  /** Of the certificate that browsers see; null on nodes that leave it to another. */
  readonly certificateProblem: string | null;
  readonly alerts: Pick<AlertSender, "problem" | "next">;
  /** What its directory of resource types holds; null = not known yet. */
  readonly types: NodeTypes | null;
}

/** Everything that this node finds wrong with itself, each kind once. @param nowMs monotonic */
export function selfCheck(checked: Checked, nowMs: number): NodeFinding[] {
  const { self, state, engines, sight, disk, fencing, lease, peers, types, units, alerts } = checked;
  const { name } = self;
  const one = (code: NodeFinding["code"], text: string | null, command: string | null = null): NodeFinding[] =>
    text === null || text === "" ? [] : [{ code, text, command }];
  const { configurationProblem = null } = engines;
  const diskProblem = disk?.problem(nowMs) ?? null;
  return [
    ...one("witness", sight.problem, "muster witness show"),
    ...one("disk", diskProblem === null ? null : `The disk of ${name} ${diskProblem}.`, `muster node drain ${name}`),
    ...one("fencing", (fencing?.problems() ?? []).join(" ")),
    ...one("watchdog", watchdogProblem(name, lease?.watchdog ?? null), `muster node show ${name}`),
    ...(lease === null ? [] : leaseFindings(name, lease, engines.isRealTime ?? null, state.nodeIds().length, nowMs)),
    ...one("configuration", configurationProblem === null ? null : `On ${name}, ${configurationProblem}`),
    ...one("units", units.problem, "muster status --fix"),
    ...one("certificate", checked.certificateProblem, "muster cluster certificate fullchain.pem privkey.pem"),
    ...refusedNodes(state, engines.refused?.() ?? []),
    ...one("alerts", alerts.problem, alerts.next),
    ...(types === null ? [] : typeFindings(checked, types)),
    ...(peers?.found(nowMs) ?? []),
  ];
}

function refusedNodes(state: ClusterState, refused: readonly Refusal[]): NodeFinding[] {
  if (refused.length === 0) return [];
  const sentences = refused.map(({ node, problem }) => {
    const name = state.tables.nodes.get(String(node))?.name ?? `node ${node}`;
    return `${name} cannot be a member: ${problem}.`;
  });
  const keepsOut = refused.map(({ node }) => node);
  return [{ code: "refused", text: sentences.join(" "), command: "muster node list", keepsOut }];
}

/** A role that needs a type would fail where it is missing. */
function typeFindings({ self, state }: Checked, { types, problems }: NodeTypes): NodeFinding[] {
  if (state.tables.resourceTypes.size === 0 && problems.length === 0) return [];
  const own = new Set(
    describeResourceTypes(state)
      // An agent is no module, and says itself when it is not installed.
      .filter(({ name, builtIn }) => !builtIn && parseAgentName(name) === null && !types.includes(name))
      .map(({ name }) => name),
  );
  const missing = new Set<string>();
  if (own.size > 0)
    for (const id of state.tables.resources.keys()) {
      const { type, possibleOwners } = state.tables.resources.get(id)!;
      if (own.has(type) && (possibleOwners?.includes(self.id) ?? true)) missing.add(type);
    }
  const sentences = [
    ...problems.map(({ file, problem }) => `${self.name} cannot load the resource type ${file}: ${problem}.`),
    ...(missing.size === 0
      ? []
      : [
          `${self.name} does not have the resource type ${[...missing].map((type) => `'${type}'`).join(", ")}. ` +
            "Copy its module there.",
        ]),
  ];
  return sentences.length === 0 ? [] : [{ code: "types", text: sentences.join(" "), command: "muster type reload" }];
}
