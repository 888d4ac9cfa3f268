import type { ExaminationResult } from "../../core/index.ts";
import type { Examination } from "../../service/peers/payloads.ts";
import type { Work } from "./work.ts";

/**
 * Asks a node whether it could run a resource, and warns if its check runs out of time.
 *
 * @returns null if the node does not answer
 */
export async function examineOn(work: Work, node: string, examination: Examination): Promise<ExaminationResult | null> {
  const answer = await work.facade.rpc.ask(node, "examine", examination);
  if (answer?.isUnfinished === true) work.warn(`The check on ${node} did not finish. Later: muster node check`);
  return answer;
}
