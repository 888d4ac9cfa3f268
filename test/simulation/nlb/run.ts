import type { Bug } from "./bugs.ts";
import { disturb } from "./faults.ts";
import { settle, findProblem } from "./settled.ts";
import { NlbWorld, Violation } from "./world.ts";
import type { Shape } from "./world.ts";

export interface NlbResult {
  readonly seed: number;
  readonly error: string | null;
  readonly counts: ReadonlyMap<string, number>;
  readonly virtualMs: number;
  readonly trace: string;
}

export const FAULTS_MS = 6_000;
const WATCHED_MS = 800;

/** Runs one seed: faults for a while, then peace, in which all must converge and stay so. */
export function runNlbSeed(seed: number, bug: Bug | null = null, trace = false): NlbResult {
  const world = new NlbWorld(seed, bug, trace);
  return run(world, seed, () => disturb(world, seed, FAULTS_MS));
}

/** A failure written down as configuration and faults, so that it does not depend on what a seed draws. */
export interface NlbScenario extends Shape {
  /** Schedules the faults, within `FAULTS_MS`. All hosts have been started. */
  script(world: NlbWorld): void;
}

/** Runs it with the checks of a random run. The seed draws only clocks and latencies. */
export function runNlbScenario(scenario: NlbScenario, seed: number, bug: Bug | null = null, trace = false): NlbResult {
  const world = new NlbWorld(seed, bug, trace, scenario);
  return run(world, seed, () => {
    for (const computer of world.computers) world.start(computer);
    scenario.script(world);
  });
}

function run(world: NlbWorld, seed: number, scheduleFaults: () => void): NlbResult {
  let error: string | null = null;
  try {
    watch(world);
    scheduleFaults();
    world.scheduler.runUntil(FAULTS_MS);
    // A bug is looked for in what it breaks, not in what it delays.
    if (world.bug === null) {
      settle(world);
      const watchedMs = world.scheduler.nowMs + WATCHED_MS;
      while (world.scheduler.nowMs < watchedMs) {
        world.scheduler.runUntil(world.scheduler.nowMs + 17);
        const problem = findProblem(world);
        if (problem !== null) throw new Violation(`in peace: ${problem} at ${world.scheduler.nowMs.toFixed(1)} ms`);
      }
    }
  } catch (caught) {
    if (!(caught instanceof Violation)) throw caught;
    error = caught.message;
  }
  return { seed, error, counts: world.counts, virtualMs: world.scheduler.nowMs, trace: world.trace.toString() };
}

function watch(world: NlbWorld): void {
  world.scheduler.after(25, () => {
    world.checkNeighbours();
    world.checkDisabled();
    watch(world);
  });
}
