import type { Condition } from "../../model/status/conditions.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";

type Problem = Omit<Condition, "kind">;

/** Several parts of a machine can have a lasting problem, and a resource has one condition "degraded". */
export class Degradations {
  readonly #context: ResourceContext;
  readonly #problems = new Map<string, Problem>();

  constructor(context: ResourceContext) {
    this.#context = context;
  }

  /** @param problem null = this part works */
  set(part: "devices" | "taps" | "tpm" | "tpm state", problem: Problem | null): void {
    if (problem === null) this.#problems.delete(part);
    else this.#problems.set(part, problem);
    const all = [...this.#problems.values()];
    const text = all.map((one) => one.text).join(", and ");
    this.#context.setCondition("degraded", all.length === 0 ? null : { ...all[0], text });
  }
}
