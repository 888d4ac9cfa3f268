import { play } from "./kinds.ts";
import { runLeaseSeed } from "./lease/run.ts";
import { runNlbSeed } from "./nlb/run.ts";

/** Every simulator that the hunt runs. A new simulator adds one entry here. */

export interface Simulator {
  /** @returns what was violated, or null */
  play(seed: number): string | null;
  /** The command that runs the seed again and prints its trace. */
  replay(seed: number): string;
}

export const SIMULATORS: Readonly<Record<string, Simulator>> = {
  cluster: {
    play: (seed) => play("cluster", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind cluster --seed ${seed} --trace`,
  },
  log: {
    play: (seed) => play("log", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind log --seed ${seed} --trace`,
  },
  disks: {
    play: (seed) => play("disks", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind disks --seed ${seed} --trace`,
  },
  volumes: {
    play: (seed) => play("volumes", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind volumes --seed ${seed} --trace`,
  },
  machines: {
    play: (seed) => play("machines", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind machines --seed ${seed} --trace`,
  },
  updates: {
    play: (seed) => play("updates", seed, false).error?.message ?? null,
    replay: (seed) => `npm run simulate -- --kind updates --seed ${seed} --trace`,
  },
  lease: {
    play: (seed) => runLeaseSeed(seed).error,
    replay: (seed) => `node test/simulation/lease/main.ts --seed ${seed} --trace`,
  },
  nlb: {
    play: (seed) => runNlbSeed(seed).error,
    replay: (seed) => `node test/simulation/nlb/main.ts --seed ${seed} --trace`,
  },
};
