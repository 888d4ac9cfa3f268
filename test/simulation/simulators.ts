import type { Kind } from "./kind.ts";
import { KINDS } from "./kind.ts";
import { simulate } from "./kinds.ts";
import { runLeaseSeed } from "./lease/run.ts";
import { runNlbSeed } from "./nlb/run.ts";
import { runReplicaSeed } from "./replicas/run.ts";

/** Every simulator that the hunt runs. A new simulator adds one entry here. */

export interface Simulator {
  /** @returns what was violated, or null */
  run(seed: number): string | null | Promise<string | null>;
  /** The command that runs the seed again and prints its trace. */
  replay(seed: number): string;
}

function simulatorOf(kind: Kind): Simulator {
  return {
    run: async (seed) => (await simulate(kind, seed, false)).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind ${kind} --seed ${seed} --trace`,
  };
}

export const SIMULATORS: Readonly<Record<string, Simulator>> = {
  ...Object.fromEntries(KINDS.map((kind) => [kind, simulatorOf(kind)])),
  lease: {
    run: (seed) => runLeaseSeed(seed).error,
    replay: (seed) => `node test/simulation/lease/main.ts --seed ${seed} --trace`,
  },
  nlb: {
    run: (seed) => runNlbSeed(seed).error,
    replay: (seed) => `node test/simulation/nlb/main.ts --seed ${seed} --trace`,
  },
  replicas: {
    run: (seed) => runReplicaSeed(seed).error,
    replay: (seed) => `node test/simulation/replicas/main.ts --seed ${seed} --trace`,
  },
};
