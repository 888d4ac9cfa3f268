import type { OperationView } from "../../model/operations.ts";
import type { ServiceFacade } from "../../service/facade.ts";

/** Asks the nodes of the running operations how far they are. */
export async function withProgress(facade: ServiceFacade, all: readonly OperationView[]): Promise<OperationView[]> {
  const nodes = new Set(all.filter(({ status }) => status === "running").map(({ node }) => node));
  const answers = await Promise.all([...nodes].map((node) => facade.progressOf(node)));
  const progressOf = (id: number): OperationView["progress"] => answers.find((one) => one?.[id])?.[id] ?? null;
  return all.map((one) => (one.status === "running" ? { ...one, progress: progressOf(one.id) } : one));
}
