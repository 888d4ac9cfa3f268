import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { CopiesInput } from "../../model/inputs.ts";
import type { ProcessCopy, UnmanagedCopy } from "../../model/unmanaged-copies.ts";
import type { StepContext } from "../context/context.ts";
import { isCurrent } from "../context/context.ts";
import { askAgain } from "../context/recording.ts";
import { endCopyCheck } from "../roles/unmanaged-copies.ts";
import { copiesOnNode } from "../state/unmanaged-copies.ts";

/** Records which services run without the cluster. A lost node keeps its entries, because no lease stops a copy. */

export function reactToCopies(context: StepContext, { from, checked, units, exited }: CopiesInput): void {
  if (!isCurrent(context, from) || !context.state.tables.nodes.has(String(from.node))) return;
  const processes = copiesOnNode(context.state, from.node).filter(
    ({ process }) => process !== undefined && !exited.includes(process.processId),
  );
  setCopies(context, from.node, [...units.map(({ resource, name }) => ({ resource, name })), ...processes], checked);
}

/** The program of a resource failed because this process has its port. */
export function noteProcessCopy(context: StepContext, node: NodeId, resource: ResourceId, process: ProcessCopy): void {
  setCopies(context, node, [
    { resource, name: `process ${process.processId}`, process },
    ...copiesOnNode(context.state, node),
  ]);
}

/** The node is off, or no longer part of the cluster. @returns whether a copy was known there */
export function forgetCopies(context: StepContext, node: NodeId): boolean {
  const hadCopies = copiesOnNode(context.state, node).length > 0;
  touchRolesWithCopies(context);
  context.state.tables.unmanagedCopies.remove(String(node));
  if (hadCopies) askAgain(context);
  return hadCopies;
}

/** At a start without run-time state. A node that stays down cannot repeat its report. */
export function restoreCopies({ state }: StepContext): void {
  for (const node of state.nodeIds()) {
    const copies = state.tables.nodes.get(String(node))?.unmanagedCopies;
    if (copies !== undefined) state.tables.unmanagedCopies.put(String(node), { copies, checked: 0 });
  }
}

/** Call it when nodes come or go: that changes who has to answer a check, and why a role waits. */
export function touchRolesWithCopies(context: StepContext): void {
  const { copyChecks, groups, resources, unmanagedCopies } = context.state.tables;
  for (const node of unmanagedCopies.keys())
    for (const { resource } of unmanagedCopies.get(node)!.copies) {
      const group = resources.get(resource)?.group;
      if (group !== undefined) context.touched.add(group);
    }
  for (const id of copyChecks.keys()) {
    if (groups.has(id)) context.touched.add(id);
    else endCopyCheck(context, id);
  }
}

/** Keeps the first copy of each resource that exists, which bounds the row. */
function setCopies(context: StepContext, node: NodeId, found: readonly UnmanagedCopy[], checked = 0): void {
  const { resources, unmanagedCopies } = context.state.tables;
  const copies = new Map<ResourceId, UnmanagedCopy>();
  for (const copy of found)
    if (resources.has(copy.resource) && !copies.has(copy.resource)) copies.set(copy.resource, copy);
  touchRolesWithCopies(context);
  const hadCopies = copiesOnNode(context.state, node).length > 0;
  const before = unmanagedCopies.get(String(node))?.checked ?? 0;
  unmanagedCopies.put(String(node), { copies: [...copies.values()], checked: Math.max(before, checked) });
  if (hadCopies || copies.size > 0) askAgain(context);
  touchRolesWithCopies(context);
}
