import { simulate } from "./kinds.ts";
import { runLeaseSeed } from "./lease/run.ts";
import { runNlbSeed } from "./nlb/run.ts";
import { runReplicaSeed } from "./replicas/run.ts";

/** Every simulator that the hunt runs. A new simulator adds one entry here. */

export interface Simulator {
  /** @returns what was violated, or null */
  run(seed: number): string | null;
  /** The command that runs the seed again and prints its trace. */
  replay(seed: number): string;
}

export const SIMULATORS: Readonly<Record<string, Simulator>> = {
  cluster: {
    run: (seed) => simulate("cluster", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind cluster --seed ${seed} --trace`,
  },
  log: {
    run: (seed) => simulate("log", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind log --seed ${seed} --trace`,
  },
  disks: {
    run: (seed) => simulate("disks", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind disks --seed ${seed} --trace`,
  },
  volumes: {
    run: (seed) => simulate("volumes", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind volumes --seed ${seed} --trace`,
  },
  machines: {
    run: (seed) => simulate("machines", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind machines --seed ${seed} --trace`,
  },
  updates: {
    run: (seed) => simulate("updates", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind updates --seed ${seed} --trace`,
  },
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
