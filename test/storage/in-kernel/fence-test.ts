import assert from "node:assert/strict";
import { runFenceStep } from "../../../src/drivers/storage/fence-steps.ts";
import { tryFence } from "../../../src/drivers/storage/fence-trial.ts";
import { nextClaimant, work } from "./support.ts";
import type { TestNode } from "./support.ts";

/** Runs the fence test between two nodes of one kernel. @returns its outcome and detail */
export async function trial(fenced: TestNode, by: TestNode): Promise<string> {
  assert.notEqual(fenced.name, by.name);
  const nodeOf = (name: string): TestNode => (name === by.name ? by : fenced);
  const { outcome, detail } = await tryFence(fenced.disk, fenced.name, by.name, {
    claimantFor: async (name) => nextClaimant(nodeOf(name)),
    run: (name, step) => runFenceStep({ ...step, disk: nodeOf(name).disk }, work),
  });
  return `${outcome} ${detail}`.trim();
}
