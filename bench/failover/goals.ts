import { DETECTION_PER_TOKEN, PROFILES } from "../../src/model/heartbeat.ts";
import { regressionGoal } from "../support/regression.ts";
import type { Goal } from "../support/table.ts";
import { SILENT_FAULTS } from "./contender.ts";
import type { FaultName } from "./contender.ts";
import { medianOf, ratioOf } from "./results.ts";
import type { Results } from "./results.ts";

/** The goals, and what of them a run has measured. Times in milliseconds. */

const WITHOUT_DETECTION: readonly FaultName[] = ["service crashed", "program crashed", "planned move"];
const PACEMAKER_PART = 0.6;
const STANDARD_MS = 1_500;
const ADDRESS_ONLY = ", address only";
/** For a role with default settings. Detection alone is about 0.5. */
const DEFAULT_PART = 0.65;

/** @param earlier the name of the build of `--against`; null = none */
export function failoverGoals(results: Results, earlier: string | null): readonly Goal[] {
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
    const regression = (what: string, values: (contender: string) => readonly number[]): Goal =>
      regressionGoal(`${own}, ${what}`, medianOf(values(own)), earlier, medianOf(values(`${earlier} ${profile}`)));
    const unplanned = SILENT_FAULTS.flatMap((fault): Goal[] => {
      const outages = results.outages(`${own}${ADDRESS_ONLY}`, fault);
      const ratio = ratioOf(outages, results.outages(peer, fault));
      const what = `address only, ${fault}: median`;
      const ofPeer = goal(`${what} to that of ${peer}`, ratio, PACEMAKER_PART, "");
      if (profile === "fast")
        return [
          ofPeer,
          regression(`${what} without detection (${detectionMs} ms) and the program's own start`, (name) =>
            results.beyondStart(`${name}${ADDRESS_ONLY}`, fault).map((ms) => ms - detectionMs),
          ),
        ];
      const part = ratioOf(results.outages(own, fault), results.outages(peer, fault));
      return [
        goal(`${fault}: median to that of ${peer}`, part, DEFAULT_PART, ""),
        ofPeer,
        goal(what, medianOf(outages), STANDARD_MS),
      ];
    });
    return [
      ...unplanned,
      // A lost carrier is noticed at once, so the failover is over before a silent node would have been detected.
      goal(
        "carrier lost: median without the program's own start",
        medianOf(results.beyondStart(own, "carrier lost")),
        detectionMs,
      ),
      ...WITHOUT_DETECTION.map((fault) =>
        regression(`${fault}: median without the program's own start`, (name) => results.beyondStart(name, fault)),
      ),
      regression("memory of a node: median", (name) => results.memory.get(name) ?? []),
    ];
  });
}
