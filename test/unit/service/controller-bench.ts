import { setImmediate as nextTurn } from "node:timers/promises";
import type { LogStatus } from "../../../src/consensus/log/types.ts";
import type { CommandOutcome } from "../../../src/consensus/node/environment.ts";
import { steppedMembers } from "../../../src/core/index.ts";
import type { NodeFinding } from "../../../src/model/findings.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { Controller } from "../../../src/service/controllers/contract.ts";
import { Controllers } from "../../../src/service/controllers/runner.ts";
import type { ControllersOptions } from "../../../src/service/controllers/runner.ts";
import { TaskHealth } from "../../../src/service/controllers/task-health.ts";
import { Driver } from "../core/driver.ts";

/** The real runner on the core of a `Driver`, with a clock that the test moves. */
export class ControllerBench {
  readonly driver: Driver;
  readonly logged: string[] = [];
  readonly sent: Command[] = [];
  readonly log = (line: string): void => void this.logged.push(line);
  readonly tasks = new TaskHealth({ nodeName: "node1", nowMs: () => this.nowMs, log: this.log });
  readonly replica = { status: { phase: "forming" } as LogStatus, isOrderer: false };
  readonly node: ControllersOptions["node"];
  nowMs = 0;
  controllers!: Controllers;

  constructor(controllers: readonly Controller[] = [], driver = Driver.started(2)) {
    this.driver = driver;
    const command = (one: Command, done: (outcome: CommandOutcome) => void): number => {
      queueMicrotask(() => done({ error: driver.command(one).outcome?.error ?? null } as CommandOutcome));
      return this.sent.push(one);
    };
    this.node = { replica: this.replica, stateMachine: driver, command };
    this.become("orderer");
    this.restart(controllers);
  }

  become(part: Controller["runsOn"]): void {
    const members = steppedMembers(this.driver.state);
    this.replica.status = (part === "node" ? { phase: "forming" } : { phase: "active", members }) as LogStatus;
    this.replica.isOrderer = part === "orderer";
  }

  /** Begins a new incarnation. */
  restart(controllers: readonly Controller[]): void {
    const { node, tasks, log } = this;
    this.controllers?.close();
    this.controllers = new Controllers(controllers, { node, tasks, log, nowMs: () => this.nowMs, wallMs: Date.now });
  }

  /** Moves the clock, turns the loop once, and lets promises settle. */
  async after(ms: number): Promise<void> {
    this.controllers.tick((this.nowMs += ms));
    await nextTurn();
  }

  findings(): NodeFinding[] {
    return [...this.controllers.findings(), ...this.tasks.findings()];
  }

  codes(): string[] {
    return this.findings().map(({ code }) => code);
  }
}
