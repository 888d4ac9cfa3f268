import { goal, summarize } from "../report.ts";
import type { CaseResult, Goal } from "../report.ts";
import type { Trial, Trials } from "./trials.ts";
import type { Workload } from "./workloads.ts";

/** The table and the goals of the benchmark. Pure. */

type Figure = (trial: Trial) => number;

const first: Figure = ({ outagesMs }) => Math.min(...outagesMs);
const last: Figure = ({ outagesMs }) => Math.max(...outagesMs);
const watched: Figure = ({ outagesMs }) => outagesMs[0]!;
const statedLast: Figure = ({ statedMs = [] }) => Math.max(...statedMs);

export function resultsOf({ name, count }: Workload, contender: string, trials: Trials): CaseResult[] {
  const row = (what: string, some: readonly Trial[] | undefined, figure: Figure): CaseResult[] =>
    some === undefined ? [] : [summarize(`${name}, ${contender}: ${what}`, "ms", some.map(figure).map(Math.round))];
  const stated = (some?: readonly Trial[]) => (some?.[0]?.statedMs === undefined ? undefined : some);
  return [
    ...row("a single role", trials.single, last),
    ...row("a single role, by what-if", stated(trials.single), statedLast),
    ...row(`the first of ${count}`, trials.many, first),
    ...row(`the last of ${count}`, trials.many, last),
    ...row(`the last of ${count}, by what-if`, stated(trials.many), statedLast),
    ...row(`one with high priority among ${count}`, trials.priority, watched),
    ...row("the last beside that one", trials.priority, last),
  ];
}

/** @param earlier of the build of `--against`; {} = it was not measured */
export function goalsOf({ name, hasGoals }: Workload, own: Trials, earlier: Trials): Goal[] {
  const beyondSingle = ({ many, single }: Trials): number => median(many, last) - median(single, last);
  // `what-if` states the time until a program is started. Its own start is what a single role needs beyond that.
  const ownStartMs = Math.max(0, median(own.single, last) - median(own.single, statedLast));
  const toStated = ratio(median(own.many, last) - ownStartMs, median(own.many, statedLast));
  const speed = [
    goal(
      `${name}: the last outage beyond that of a single role / that of the earlier build`,
      ratio(beyondSingle(own), beyondSingle(earlier)),
      "<= 0.6",
    ),
    goal(
      `${name}: the outage with high priority / that of a single role`,
      ratio(median(own.priority, watched), median(own.single, last)),
      "<= 1.2",
    ),
  ];
  return [
    ...(hasGoals ? speed : []),
    goal(`${name}: the last outage without its own start / what-if`, toStated, "<= 1"),
    goal(`${name}: the same, so that what-if does not exaggerate`, toStated, ">= 0.5"),
  ];
}

/** NaN = not measured. */
function median(trials: readonly Trial[] | undefined, figure: Figure): number {
  return summarize("", "", (trials ?? []).map(figure)).median;
}

function ratio(part: number, whole: number): number | null {
  return Number.isNaN(part) || !(whole > 0) ? null : part / whole;
}
