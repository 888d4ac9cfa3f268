import { reportViolation } from "../../support/safety.ts";
import type { Bug } from "./bugs.ts";
import { LeaseCluster, TwoServe } from "./cluster.ts";
import type { Shape } from "./cluster.ts";

/** A simulated cluster without random faults. Only what a test does to it happens. */
export class Script extends LeaseCluster {
  readonly #hasBug: boolean;

  /** Starts with all nodes in one view and all roles served. The seed draws clocks, latencies and owners. */
  constructor(seed: number, shape: Shape, bug: Bug | null = null) {
    super(seed, bug, false, shape);
    this.#hasBug = bug !== null;
    this.delayMaxMs = 4;
    this.form(...this.computers.map((computer) => computer.node));
    this.wait(1_000);
  }

  wait(ms: number): void {
    try {
      this.scheduler.runUntil(this.scheduler.nowMs + ms);
    } catch (error) {
      if (error instanceof TwoServe && !this.#hasBug) reportViolation("simulation", `lease: ${error.message}`);
      throw error;
    }
  }

  /** These nodes try to form a view, and have the time for it. */
  form(...nodes: readonly number[]): void {
    this.proposeTo(...nodes);
    this.wait(40);
  }

  /** The machines lose power. */
  switchOff(...nodes: readonly number[]): void {
    for (const node of nodes) this.kill(this.computers[node - 1]!, false);
  }

  switchOn(...nodes: readonly number[]): void {
    for (const node of nodes) this.start(this.computers[node - 1]!);
  }

  /** Blocks all messages between these nodes and the others. */
  isolate(...nodes: readonly number[]): void {
    for (const { node: other } of this.computers)
      if (!nodes.includes(other)) for (const node of nodes) this.cuts.add(`${node}>${other}`).add(`${other}>${node}`);
  }

  /** The nodes that serve a role now, in ascending order. */
  get owners(): number[] {
    return this.computers
      .filter((computer) => this.roles.some((role) => computer.serves(role)))
      .map(({ node }) => node);
  }
}
