import type { Refusal } from "../../consensus/engine/corosync/engine.ts";
import { describeResourceTypes } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { parseAgentName } from "../../model/roles/agents.ts";
import type { NodeTypes } from "../../model/views.ts";
import type { EngineSource } from "../engines/engines.ts";

/** Problems of the engine: a configuration that it does not take, and nodes that it refuses. */
export function engineFindings(name: string, state: ClusterState, engines: EngineSource): NodeFinding[] {
  const { configurationProblem = null } = engines;
  return [
    ...finding("configuration", configurationProblem && `On ${name}, ${configurationProblem}`),
    ...refusedNodes(state, engines.refused?.() ?? []),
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

/** A role that needs a type would fail where it is missing. @param loaded null = not known yet */
export function typeFindings(
  self: { readonly id: NodeId; readonly name: string },
  state: ClusterState,
  loaded: NodeTypes | null,
): NodeFinding[] {
  if (loaded === null) return [];
  const { types, problems } = loaded;
  if (state.tables.resourceTypes.size === 0 && problems.length === 0) return [];
  const own = new Set(
    describeResourceTypes(state)
      // An agent is not a module, and is reported separately when it is not installed.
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
  return sentences.length === 0
    ? []
    : [{ code: "types", text: sentences.join(" "), command: "muster resource-type reload" }];
}
