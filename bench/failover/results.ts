import { spreadOf } from "../support/statistics.ts";
import type { FaultName } from "./contender.ts";
import type { TrialResult } from "./trial.ts";

interface Failure {
  readonly contender: string;
  readonly what: string;
  readonly problem: string;
}

/** All that was measured in a run. */
export class Results {
  readonly #trials = new Map<string, TrialResult[]>();
  readonly memory = new Map<string, number[]>();
  readonly idle = new Map<string, number[]>();
  readonly starts: number[] = [];
  readonly failures: Failure[] = [];

  trial(contender: string, fault: FaultName, result: TrialResult): void {
    push(this.#trials, key(contender, fault), result);
    if (result.startMs > 0) this.starts.push(result.startMs);
  }

  cost(contender: string, memory: readonly number[], idle: readonly number[]): void {
    for (const mb of memory) push(this.memory, contender, mb);
    for (const percent of idle) push(this.idle, contender, percent);
  }

  failed(contender: string, what: string, problem: string): void {
    this.failures.push({ contender, what, problem });
  }

  of(contender: string, fault: FaultName): readonly TrialResult[] {
    return this.#trials.get(key(contender, fault)) ?? [];
  }

  /** Each without the start of the program in that very outage. */
  beyondStart(contender: string, fault: FaultName): readonly number[] {
    return this.of(contender, fault).map(({ outageMs, startMs }) => outageMs - startMs);
  }

  outages(contender: string, fault: FaultName): readonly number[] {
    return this.of(contender, fault).map((result) => result.outageMs);
  }
}

/** null = nothing was measured. */
export function medianOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : spreadOf(values).median;
}

/** Of the medians; null = one of the two was not measured. */
export function ratioOf(own: readonly number[], other: readonly number[]): number | null {
  const [above, below] = [medianOf(own), medianOf(other)];
  return above === null || below === null ? null : above / below;
}

function key(contender: string, fault: FaultName): string {
  return `${contender}\n${fault}`;
}

function push<Value>(map: Map<string, Value[]>, name: string, value: Value): void {
  const list = map.get(name);
  if (list === undefined) map.set(name, [value]);
  else list.push(value);
}
