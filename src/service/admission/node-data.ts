import { describeNode } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import { readNodeData } from "../../model/containers/node-data.ts";
import { containerList } from "../../model/containers/settings.ts";
import { notNow } from "../../model/errors.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { muster } from "../../model/text/quote.ts";

/** Which node has what a container has written outside its volumes (docs/design/containers.md). */

/**
 * The data that containers have left on a node.
 *
 * @returns `holder`: that node; undefined = it was removed, or has lost its machine. `startsOn`: the node on which the
 *   container is starting; null = none
 */
export function nodeDataOfContainers(state: ClusterState) {
  const { memos, resources, resourceRuntime, groupRuntime, nodes } = state.tables;
  return memos.keys().flatMap((id) => {
    const data = readNodeData(memos.get(id)!.text);
    if (data === null) return [];
    const record = nodes.get(String(data.node));
    const holder = record === undefined || record.isVacant === true ? undefined : data.node;
    const isStarting = resourceRuntime.get(id)?.state === "OnlinePending";
    return {
      resource: resources.get(id)!,
      data,
      holder,
      startsOn: isStarting ? groupRuntime.get(resources.get(id)!.group)!.owner : null,
    };
  });
}

/**
 * A node that is down may be lost for good, so `force` removes it.
 *
 * @throws MusterError if the next start of a container would have to do without its data
 */
export function refuseLossOfNodeData(state: ClusterState, command: CommandOf<"node.evict">): void {
  const { id, name, state: nodeState } = describeNode(state, command.node);
  if (command.force === true && nodeState === "Down") return;
  for (const { resource, data } of nodeDataOfContainers(state).filter(({ holder }) => holder === id)) {
    if (containerList(resource.privateProperties, "DisposablePaths").some((one) => isAtOrBelow(data.path, one)))
      continue;
    const role = state.tables.groups.get(resource.group)!.name.replace(/#.*/, "");
    const fetching = [muster`node drain ${name}`, muster`role start ${role}`].join(" && ");
    const waiver = muster`resource set ${resource.name} ${`DisposablePaths+=${data.path}`}`;
    throw notNow(
      `Only ${name} has what '${resource.name}' has written to ${data.path}.`,
      `To have another node fetch that: ${fetching}\nIf it may be lost: ${waiver}`,
    );
  }
}
