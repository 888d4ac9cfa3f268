import { goal, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { regressionGoal } from "./support/regression.ts";

/** What the turns of the benchmark of load balancing add up to: pure. */

/** XDP first: a host that changes to it reads all the connections that it tracks. */
export const ENGINES = ["XDP", "nftables"] as const;
export type Engine = (typeof ENGINES)[number];
export const KINDS = {
  new: { text: "new connections", unit: "1/s" },
  kept: { text: "requests on connections that stay", unit: "1/s" },
  bytes: { text: "files of 1 MiB", unit: "MiB/s" },
} as const;
export type Kind = keyof typeof KINDS;
export type Contender = "3 hosts" | "one server" | "haproxy" | "nginx";

/** One run of the client against one contender. */
export interface Turn {
  readonly engine: Engine;
  readonly kind: Kind;
  readonly contender: Contender;
  readonly requests: number;
  readonly perSecond: number;
  readonly errors: number;
  /** Processor time of the client, the servers, the dispatchers and the kernel. */
  readonly trafficUs: number;
  /** Processor time of Muster's services on the hosts, which also run in the turns of others. */
  readonly servicesUs: number;
}

export interface Measured {
  /** Of the build. */
  readonly name: string;
  readonly turns: readonly Turn[];
}

/** The rows and the goals of this build, compared with an earlier one if that was measured. */
export function figuresOf(turns: readonly Turn[], earlier: Measured | null): { results: CaseResult[]; goals: Goal[] } {
  const results: CaseResult[] = [];
  const goals: Goal[] = [];
  for (const engine of ENGINES)
    for (const kind of new Set(turns.map((turn) => turn.kind))) {
      const now = new Series(turns, engine, kind);
      const before = new Series(earlier?.turns ?? [], engine, kind);
      const title = `${engine}, ${KINDS[kind].text}`;
      const row = (name: string, unit: string, ...values: number[]): void =>
        void results.push(summarize(`${title}: ${name}`, unit, values));
      for (const name of now.contenders) row(name, KINDS[kind].unit, ...now.rates(name));
      for (const name of now.contenders)
        if (name !== "3 hosts") row(`3 hosts to ${name}`, "", now.ratio("3 hosts", name));
      if (earlier !== null) {
        row(earlier.name, KINDS[kind].unit, ...before.rates("3 hosts"));
        row(
          `3 hosts to ${earlier.name}`,
          "",
          now.ratio("3 hosts", "one server") / before.ratio("3 hosts", "one server"),
        );
      }
      if (kind !== "new") continue;
      row("processor time with one server", "µs", now.costUs("one server"));
      for (const name of now.contenders)
        if (name !== "one server") row(`time added by ${name}`, "µs", now.addedUs(name));
      row("of the time of 3 hosts, in their services", "µs", now.servicesUs);
      const regression = (what: string, cost: (series: Series) => number): void => {
        const { name, value, limit } = regressionGoal(
          `${title}, ${what}`,
          cost(now),
          earlier?.name ?? null,
          cost(before),
        );
        goals.push(goal(name, value, `<= ${limit}`));
      };
      regression("time for each", (series) => series.ratio("one server", "3 hosts"));
      regression("added processor time", (series) => series.addedPart("3 hosts"));
      if (earlier === null) continue;
      row(`processor time with one server, beside ${earlier.name}`, "µs", before.costUs("one server"));
      row(`time added by ${earlier.name}`, "µs", before.addedUs("3 hosts"));
      row(`of the time of ${earlier.name}, in its services`, "µs", before.servicesUs);
    }
  const errors = sum([...turns, ...(earlier?.turns ?? [])].map((turn) => turn.errors));
  return { results: [...results, summarize("errors of the client in all of these", "", [errors])], goals };
}

/** The turns of one build with one engine and one kind of request. Sums, as a median would hide work done in bursts. */
class Series {
  readonly #turns: readonly Turn[];

  constructor(turns: readonly Turn[], engine: Engine, kind: Kind) {
    this.#turns = turns.filter((turn) => turn.engine === engine && turn.kind === kind);
  }

  get contenders(): readonly Contender[] {
    return [...new Set(this.#turns.map((turn) => turn.contender))];
  }

  get servicesUs(): number {
    return this.#perRequest("3 hosts", "servicesUs");
  }

  /** Others are credited with the processor time that Muster's services took from them. */
  rates(name: Contender): number[] {
    return this.#of(name).map(({ perSecond, servicesUs, trafficUs }) =>
      name === "3 hosts" ? perSecond : perSecond * (1 + servicesUs / trafficUs),
    );
  }

  ratio(name: Contender, other: Contender): number {
    return sum(this.rates(name)) / sum(this.rates(other));
  }

  costUs(name: Contender): number {
    return this.#perRequest(name, "trafficUs") + (name === "3 hosts" ? this.servicesUs : 0);
  }

  addedUs(name: Contender): number {
    return this.costUs(name) - this.costUs("one server");
  }

  /** Builds are measured one after the other, and the speed of a machine drifts: one server is the yardstick. */
  addedPart(name: Contender): number {
    return this.addedUs(name) / this.costUs("one server");
  }

  #perRequest(name: Contender, time: "trafficUs" | "servicesUs"): number {
    return sum(this.#of(name).map((turn) => turn[time])) / sum(this.#of(name).map((turn) => turn.requests));
  }

  #of(name: Contender): Turn[] {
    return this.#turns.filter((turn) => turn.contender === name);
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
