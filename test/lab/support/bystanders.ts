import assert from "node:assert/strict";
import { monitorEventLoopDelay } from "node:perf_hooks";
import type { Lab } from "../../../src/lab/lab.ts";
import { identify, isAlive } from "../../../src/lab/processes.ts";
import { checkSafety } from "../../support/safety.ts";
import { beforeEachCall } from "./calls.ts";

/** The programs of a scene's roles. */
const PROGRAMS = /programs\/(role-server|process-role)\.ts/;
/** If this process misses such a part of a token, a node can have missed all of it. */
const STALL_PER_TOKEN = 0.4;
const RESOLUTION_MS = 10;

export interface BystanderOptions {
  readonly nodes: readonly string[];
  readonly tokenMs: number;
  /** A witness votes for the nodes that no fault touches. */
  readonly hasWitness?: boolean;
  readonly diagnostic: (text: string) => void;
}

/**
 * Checks that a fault restarts no role on a node that it did not touch. The lab's own faults touch the hosts that they
 * name. A fault that works through commands in a host calls {@link touch}.
 */
export class Bystanders {
  readonly #lab: Lab;
  readonly #touched = new Set<string>();

  constructor(lab: Lab) {
    this.#lab = lab;
    beforeEachCall(lab, "cut", (name, options) => this.touch(name, options?.from ?? name));
    beforeEachCall(lab, "delay", (name) => this.touch(name));
    for (const host of lab.hosts)
      for (const fault of ["pause", "kill", "end"] as const) beforeEachCall(host, fault, () => this.touch(host.name));
  }

  /** Declares that the current fault may cost these nodes their roles. */
  touch(...names: readonly string[]): void {
    for (const name of names) this.#touched.add(name);
  }

  /**
   * Runs a fault and its repair on a healthy cluster. Nothing is required if the untouched nodes are not a majority,
   * or if the machine itself stalled, which touches all nodes.
   *
   * @throws SafetyViolation, also in place of an error of the body
   */
  async during<Value>(options: BystanderOptions, body: () => Promise<Value>): Promise<Value> {
    const { nodes, tokenMs, hasWitness = false, diagnostic } = options;
    this.#touched.clear();
    const programs = nodes.flatMap((node) =>
      this.#lab
        .host(node)
        .processTable()
        .filter(({ commandLine }) => PROGRAMS.test(commandLine))
        .map(({ processId, commandLine }) => ({ node, name: PROGRAMS.exec(commandLine)![1], is: identify(processId) })),
    );
    const stalls = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
    stalls.enable();
    try {
      return await body();
    } finally {
      stalls.disable();
      const untouched = nodes.filter((node) => !this.#touched.has(node));
      const hasMajority = 2 * untouched.length + Number(hasWitness) > nodes.length;
      const lost = programs
        .filter(({ node, is }) => hasMajority && untouched.includes(node) && is !== null && !isAlive(is))
        .map(({ node, name }) => `${name} on ${node} exited, but faults touched only [${[...this.#touched].join()}]`)
        .join("; ");
      const stalledMs = stalls.max / 1e6;
      if (stalledMs < STALL_PER_TOKEN * tokenMs) checkSafety("untouched role restarted", () => assert.ok(!lost, lost));
      else if (lost !== "") diagnostic(`${lost}. This machine stalled for ${stalledMs.toFixed(0)} ms`);
    }
  }
}
