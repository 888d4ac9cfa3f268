import { describeUpdateRun } from "../../core/index.ts";
import type { OperationView } from "../../model/operations.ts";
import { isFinal } from "../../model/updates/records.ts";
import type { ServiceFacade } from "../../service/facade.ts";

/** Asks the nodes of the running operations how far they are. */
export async function withProgress(facade: ServiceFacade, all: readonly OperationView[]): Promise<OperationView[]> {
  const nodes = new Set(all.filter(({ status }) => status === "running").flatMap(({ node }) => node ?? []));
  const answers = await Promise.all([...nodes].map((node) => facade.rpc.ask(node, "progress")));
  return all.map((one) => {
    if (one.status !== "running") return one;
    if (one.node === null) return ofUpdateRun(facade, one);
    const report = answers.find((answer) => answer?.[one.id])?.[one.id];
    if (report === undefined) return one;
    return "waitsFor" in report ? { ...one, waitsFor: one.waitsFor ?? report.waitsFor } : { ...one, progress: report };
  });
}

function ofUpdateRun(facade: ServiceFacade, operation: OperationView): OperationView {
  const { nodes } = describeUpdateRun(facade.state(), String(operation.id), Date.now());
  const fraction = nodes.filter(({ phase }) => isFinal(phase)).length / nodes.length;
  const waitsFor = nodes.find((node) => node.waitsFor !== null)?.waitsFor ?? null;
  return { ...operation, waitsFor, progress: { fraction, leftMs: null } };
}
