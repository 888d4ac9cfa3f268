import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { vmOf } from "../state/vms.ts";
import { capacitiesOf, loadsOf, takesCapacity, weightOfAll } from "./capacity.ts";
import { sizeOf } from "./vms.ts";

/** How the balancer measures the load of nodes while it plans. */
export interface Scale {
  /** Whether a share is a part of what the node has, so that it can be compared with a limit. */
  readonly isRelative: boolean;
  /** The load of the node, with these roles added (1) or taken away (-1). */
  share(node: NodeId, unit?: readonly GroupRecord[], sign?: 1 | -1): number;
  /** The plan has moved these roles. */
  shift(unit: readonly GroupRecord[], from: NodeId, to: NodeId): void;
}

/** By GroupWeight and NodeCapacity. */
export function statedScale(context: StepContext): Scale {
  const loads = loadsOf(context);
  const capacities = capacitiesOf(context.state);
  return {
    isRelative: capacities !== null,
    share(node, unit = [], sign = 1) {
      const load = (loads.get(node) ?? 0) + sign * weightOfAll(unit);
      return capacities === null ? load : load / Math.max(1, capacities.get(node) ?? 1);
    },
    shift(unit, from, to) {
      loads.set(from, (loads.get(from) ?? 0) - weightOfAll(unit));
      loads.set(to, (loads.get(to) ?? 0) + weightOfAll(unit));
    },
  };
}

/**
 * By processor time and memory, whichever is scarcer. A guest takes its load to the node that it is moving to, so
 * averages that are minutes old cause no second move.
 *
 * @returns null while a node that is up has not reported its load
 */
export function measuredScale(context: StepContext): Scale | null {
  const { state } = context;
  const nodes = state.nodeIds().filter((node) => context.node(node).state === "Up");
  const reports = new Map(nodes.map((node) => [node, state.tables.loads.get(String(node))]));
  if ([...reports.values()].includes(undefined)) return null;
  const measured = new Map<string, number>();
  for (const report of reports.values())
    for (const [id, used] of Object.entries(report!.machines)) measured.set(id, Math.max(used, measured.get(id) ?? 0));
  const usageOf = (groups: readonly string[]): [number, number] => [
    groups.reduce((sum, id) => sum + (measured.get(vmOf(state, id)?.id ?? "") ?? 0), 0),
    groups.reduce((sum, id) => sum + sizeOf(state, id).memoryMib, 0),
  ];
  const staying = (node: NodeId): string[] =>
    [
      ...state.groupIdsOwnedBy(node).filter((id) => context.group(id).movingTo === null),
      ...state.groupIdsMovingTo(node),
    ].filter((id) => takesCapacity(context, id));
  const used = new Map(nodes.map((node) => [node, usageOf(staying(node))]));
  const changed = (node: NodeId, unit: readonly GroupRecord[], sign: number): [number, number] => {
    const [millicores, memoryMib] = used.get(node)!;
    const more = usageOf(unit.map(({ id }) => id));
    return [millicores + sign * more[0], memoryMib + sign * more[1]];
  };
  return {
    isRelative: true,
    share(node, unit = [], sign = 1) {
      const report = reports.get(node)!;
      const [millicores, memoryMib] = changed(node, unit, sign);
      return Math.max(
        (report.otherMillicores + millicores) / Math.max(1, 1_000 * report.processors),
        (report.otherMemoryMib + memoryMib) / Math.max(1, report.memoryMib),
      );
    },
    shift(unit, from, to) {
      used.set(from, changed(from, unit, -1));
      used.set(to, changed(to, unit, 1));
    },
  };
}
