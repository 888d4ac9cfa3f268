import type { DiskSpec } from "../../model/storage/disks.ts";
import type { FenceTrial } from "../../model/storage/fence-test.ts";
import type { Claimant } from "./contract.ts";
import type { FenceStep, FenceStepResult } from "./fence-steps.ts";

/** The fence test between two nodes. It does no I/O of its own. */

export interface TrialNodes {
  /** Like that of a start: newer than all before it, older than all later ones. @throws Error if the disk is in use */
  claimantFor(node: string): Promise<Claimant>;
  run(node: string, step: FenceStep): Promise<FenceStepResult>;
}

/**
 * `fenced` takes the disk and writes, `by` takes it and writes, and `fenced` tries again: once while `by` has the disk,
 * and once after it has released it. The first two writes show that a refusal is due to the fence.
 */
export async function tryFence(disk: DiskSpec, fenced: string, by: string, nodes: TrialNodes): Promise<FenceTrial> {
  const taken = new Map<string, Claimant>();
  const run = (node: string, action: FenceStep["action"], block?: string): Promise<FenceStepResult> =>
    nodes.run(node, { action, disk, claimant: taken.get(node)!, ...(block !== undefined && { block }) });
  const must = async (node: string, action: FenceStep["action"]): Promise<string | undefined> => {
    const result = await run(node, action);
    if (result.kind !== "done") throw new Error(`${node} could not ${action} the disk: ${result.reason}`);
    return result.block;
  };
  const takeAndWrite = async (node: string): Promise<string | undefined> => {
    taken.set(node, await nodes.claimantFor(node));
    await must(node, "take");
    return must(node, "write");
  };
  const isRefused = async (block: string | undefined): Promise<boolean> => {
    const result = await run(fenced, "write", block);
    if (result.kind === "failed") throw new Error(`${fenced} could not try to write: ${result.reason}`);
    return result.kind === "refused";
  };
  const trial = (outcome: FenceTrial["outcome"], detail = ""): FenceTrial => ({ fenced, by, outcome, detail });
  try {
    await takeAndWrite(fenced);
    const block = await takeAndWrite(by);
    if (!(await isRefused(block))) return trial("accepted", `${fenced} wrote while ${by} had the disk`);
    // A storage that has just failed refuses every write.
    await must(by, "write");
    await must(by, "release");
    taken.delete(by);
    if (!(await isRefused(block))) return trial("accepted", `${fenced} wrote after ${by} had released the disk`);
    return trial("refused");
  } catch (error) {
    return trial("unknown", (error as Error).message);
  } finally {
    // The next start takes the disk whether or not it was released.
    for (const node of taken.keys()) await run(node, "release");
  }
}
