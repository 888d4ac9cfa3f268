import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import type { Member } from "../../../src/model/identifiers.ts";
import type { TakeoverWait } from "../../../src/model/votes.ts";
import { Fencing } from "../../../src/service/fencing/fencing.ts";
import { Driver } from "../core/driver.ts";

export const WITHOUT_AGENTS = existsSync("/usr/sbin/fence_dummy") ? false : "needs Debian's fence-agents";
export const HOLD: TakeoverWait = { node: 3, incarnation: 1, leaseMs: 1_000, permitMs: 6_000 };

/** The power of a machine, as `fence_dummy` keeps it. Call it in a suite, which removes the files. */
export function dummyPower() {
  const directory = mkdtempSync(join(tmpdir(), "fence-"));
  after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "power");
  return {
    directory,
    agent: { name: "fence_dummy", parameters: [`status_file=${file}`] },
    read: (): string => readFileSync(file, "utf8"),
    write: (text: string): void => writeFileSync(file, text),
  };
}

/** Three nodes, seen by the first; the third has an agent. */
export class Bench {
  readonly driver: Driver;
  readonly ended: Member[] = [];
  readonly lines: string[] = [];
  nowMs = 0;
  isHeard = false;
  isKernelAnswering = false;
  readonly fencing = new Fencing({
    self: 1,
    state: () => this.driver.state,
    status: () => ({ phase: "active", epoch: this.driver.epoch, members: [], learners: [], orderer: 1 }),
    hears: () => this.isHeard,
    answers: async () => this.isKernelAnswering,
    onOff: (released) => {
      this.ended.push(released);
      this.driver.step({ kind: "released", from: this.driver.member(1), released });
    },
    onUnfenced: (lost, isRunning) =>
      this.driver.step({ kind: "unfenced", from: this.driver.member(1), lost, isRunning }),
    log: (line) => this.lines.push(line),
    openSecret: (text) => text,
    nowMs: () => this.nowMs,
  });

  constructor(agent: { name: string; parameters: string[] }, hasHosts = false) {
    this.driver = Driver.started(3, hasHosts);
    const properties = { FenceAgent: agent.name, FenceParameters: agent.parameters, FenceDelay: 10 };
    this.driver.do({ verb: "node.set", node: "node3", properties });
  }

  /** Time passes until something is reported, or a while has gone by. */
  async pass(timeMs: number): Promise<void> {
    const lines = this.lines.length;
    const endMs = this.nowMs + timeMs;
    for (; this.nowMs < endMs && this.lines.length === lines; this.nowMs += 500) this.fencing.tick(this.nowMs);
    await this.fencing.settled();
  }

  /** One step, after this time. */
  async tick(afterMs: number): Promise<void> {
    this.fencing.tick((this.nowMs += afterMs));
    await this.fencing.settled();
  }

  view(nodes: readonly number[], holds: readonly TakeoverWait[] = []): void {
    this.driver.epoch++;
    this.driver.index = -1;
    const members = nodes.map((node) => this.driver.member(node));
    this.driver.step({ kind: "view", members, learners: [], orderer: 1, holds });
  }
}
