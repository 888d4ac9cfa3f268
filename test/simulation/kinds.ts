import type { Command } from "../../src/model/inputs.ts";
import { clusterHooks } from "./cluster-hooks.ts";
import { SimulatedCluster, genesisRows } from "./cluster-process.ts";
import { diskHooks } from "./disk-hooks.ts";
import { withIsolation } from "./isolation.ts";
import type { Kind } from "./kind.ts";
import { logProcessFactory } from "./log-process.ts";
import { quorumModeOf } from "./quorum-mode.ts";
import type { QuorumMode } from "./quorum-mode.ts";
import { runSeed, runSeedWithPromises } from "./run.ts";
import type { RunResult } from "./run.ts";
import { updateHooks } from "./update-hooks.ts";
import { vmHooks } from "./vm-hooks.ts";
import { volumeHooks } from "./volume-hooks.ts";
import type { World } from "./world.ts";

const CLUSTER_FAULTS_MS = 12_000;
const POOL_FAULTS_MS = 12_000;
const LOG_FAULTS_MS = 15_000;
/** Every so many seeds of whole clusters have virtual nodes with fence agents. */
const VIRTUAL_EVERY = 7;
const HOOKS: Partial<Record<Kind, typeof diskHooks>> = {
  disks: diskHooks,
  volumes: volumeHooks,
  updates: updateHooks,
  machines: vmHooks,
};
const SIZES: Partial<Record<Kind, readonly number[]>> = {
  disks: [3, 2, 3, 4],
  volumes: [3, 2, 3, 4],
  pools: [3, 2, 3, 4],
  updates: [3, 2, 3, 4, 5],
  machines: [3, 2, 3, 4, 3],
};

/** Runs one seed: two to nine nodes, faults, recovery, checks after every step. */
export async function simulate(kind: Kind, seed: number, trace: boolean): Promise<RunResult> {
  const mode = quorumModeOf(seed, SIZES[kind]);
  if (kind === "pools") {
    // Only this kind loads the service's code.
    const { poolHooks } = await import("./pools/hooks.ts");
    const { options, clusterOf } = wholeCluster(kind, seed, mode);
    return runSeedWithPromises(options, trace, POOL_FAULTS_MS, poolHooks(clusterOf));
  }
  return run(kind, seed, kind === "machines" ? withIsolation(mode, seed) : mode, trace);
}

/** A failure written down as configuration and faults, so that it does not depend on what a seed draws. */
export interface FixedScenario {
  readonly mode: QuorumMode;
  /** Configure a whole cluster at its start: roles, the witness. The log alone ignores them. */
  readonly commands: readonly Command[];
  /** For how long a whole cluster has faults; default: 12 s. */
  readonly faultsMs?: number;
  /** Schedules the faults, within that time. The log alone has no `cluster`. */
  script(world: World, cluster?: SimulatedCluster): void;
}

/** Runs it with the load and the checks of a random run. The seed draws only clocks, latencies and load. */
export function simulateScenario(kind: Kind, scenario: FixedScenario, seed: number, trace = false): RunResult {
  return run(kind, seed, scenario.mode, trace, scenario);
}

function run(kind: Kind, seed: number, mode: QuorumMode, trace: boolean, scenario?: FixedScenario): RunResult {
  const script = scenario?.script;
  const { nodes } = mode;
  if (kind === "log")
    return runSeed({ seed, nodes, mode, rows: [], factory: logProcessFactory }, trace, LOG_FAULTS_MS, { script });
  const { options, clusterOf } = wholeCluster(
    kind,
    seed,
    mode,
    kind === "cluster" && !scenario && seed % VIRTUAL_EVERY === 0,
  );
  const hooks = HOOKS[kind]?.(clusterOf) ?? clusterHooks(clusterOf, scenario?.commands);
  return runSeed(options, trace, scenario?.faultsMs ?? CLUSTER_FAULTS_MS, {
    ...hooks,
    script: script && ((world) => script(world, clusterOf(world))),
  });
}

function wholeCluster(kind: Kind, seed: number, mode: QuorumMode, isVirtual = false) {
  const clusters = new WeakMap<World, SimulatedCluster>();
  const clusterOf = (world: World): SimulatedCluster => {
    if (!clusters.has(world)) clusters.set(world, new SimulatedCluster(world, isVirtual));
    return clusters.get(world)!;
  };
  const options = {
    seed,
    nodes: mode.nodes,
    mode,
    rows: genesisRows(mode, kind === "machines"),
    factory: (world: World) => clusterOf(world).factory(),
  };
  return { options, clusterOf };
}
