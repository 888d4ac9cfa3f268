import { DETECTION_PER_TOKEN, PROFILES } from "../../src/model/heartbeat.ts";
import type { Goal } from "../support/table.ts";
import type { FaultName } from "./contender.ts";
import { medianOf, ratioOf } from "./results.ts";
import type { Results } from "./results.ts";

/** The goals, and what of them a run has measured. Times in milliseconds. */

const UNPLANNED: readonly FaultName[] = ["node killed", "link cut"];
const PACEMAKER_PART = 0.6;
const STANDARD_MS = 1_500;
const FAST_BEYOND_MS = 70;
const FAST_WORST_MS = 800;
const CRASH_MS = 50;
const MOVE_MS = 100;
const MEMORY_MB = 170;

export function failoverGoals(results: Results): readonly Goal[] {
  return (["standard", "fast"] as const).flatMap((profile): Goal[] => {
    const own = `muster ${profile}`;
    const peer = `pacemaker token ${PROFILES[profile]}`;
    const detectionMs = Math.round(DETECTION_PER_TOKEN * PROFILES[profile]);
    const goal = (what: string, value: number | null, limit: number, unit = " ms"): Goal => ({
      name: `${own}, ${what}`,
      value,
      unit,
      limit,
    });
    const beyondStart = (fault: FaultName, limit: number): Goal =>
      goal(`${fault}: median without the program's own start`, medianOf(results.beyondStart(own, fault)), limit);
    const unplanned = UNPLANNED.flatMap((fault): Goal[] => {
      const outages = results.outages(own, fault);
      const ratio = ratioOf(outages, results.outages(peer, fault));
      const toPeer = goal(`${fault}: median to that of ${peer}`, ratio, PACEMAKER_PART, "");
      if (profile === "standard") return [toPeer, goal(`${fault}: median`, medianOf(outages), STANDARD_MS)];
      const beyond = medianOf(results.beyondStart(own, fault).map((ms) => ms - detectionMs));
      return [
        toPeer,
        goal(
          `${fault}: median without detection (${detectionMs} ms) and the program's own start`,
          beyond,
          FAST_BEYOND_MS,
        ),
        goal(`${fault}: worst`, outages.length === 0 ? null : Math.max(...outages), FAST_WORST_MS),
      ];
    });
    return [
      ...unplanned,
      // An early hint: all is done before a silent node would have been missed.
      beyondStart("carrier lost", detectionMs),
      beyondStart("service crashed", CRASH_MS),
      beyondStart("program crashed", CRASH_MS),
      beyondStart("planned move", MOVE_MS),
      goal("memory of a node: median", medianOf(results.memory.get(own) ?? []), MEMORY_MB, " MB"),
    ];
  });
}
