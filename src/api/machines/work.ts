import { randomBytes } from "node:crypto";
import type { FastifyRequest } from "fastify";
import { describeMachine, describeMachines, describeNodes, describeResource } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { LONG_ORDERS } from "../../model/machine-requests.ts";
import type {
  MachineAnswer,
  MachineOrder,
  MachineOrderName,
  MachineOutcome,
  MachineResult,
  MachineView,
} from "../../model/machine-requests.ts";
import type { MachineSpec } from "../../model/machines.ts";
import { quoteWord } from "../../model/quote.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { runnerOf } from "../callers.ts";
import { change } from "../routes/answers.ts";

const COMMAND_MS = 15_000;
const WAIT_MS = 120_000;
const POLL_MS = 50;

/** A machine whose properties are valid. */
export type ValidMachine = MachineView & { readonly hardware: MachineSpec };

/** One request about a machine: its commands, its orders to nodes, and the steps and warnings that it reports. */
export class MachineWork {
  readonly dryRun: boolean;
  readonly #facade: ServiceFacade;
  readonly #request: FastifyRequest;
  readonly #steps: string[] = [];
  readonly #warnings: string[] = [];

  constructor(facade: ServiceFacade, request: FastifyRequest) {
    this.#facade = facade;
    this.#request = request;
    this.dryRun = (request.query as { readonly dryRun?: string }).dryRun === "true";
  }

  get state(): ClusterState {
    return this.#facade.state();
  }

  /** The node that answers the request. */
  get here(): string {
    return this.#facade.nodeName;
  }

  get nodes(): string[] {
    return describeNodes(this.state).map(({ name }) => name);
  }

  step(text: string): void {
    this.#steps.push(text);
  }

  warn(text: string): void {
    this.#warnings.push(text);
  }

  outcome(name: string): MachineOutcome {
    return { name, steps: this.#steps, warnings: [...new Set(this.#warnings)] };
  }

  /** Waits until `state` is as new as the cluster. */
  refresh(): Promise<void> {
    return this.#facade.read(COMMAND_MS);
  }

  /** The machine as it is now. @throws MusterError if there is none, or its properties are invalid */
  async machine(name: string): Promise<ValidMachine> {
    await this.refresh();
    const { hardware, ...view } = describeMachine(this.state, name);
    if (hardware === null) throw invalid(view.resource, view.problem!);
    return { ...view, hardware };
  }

  /** Sends a command in the caller's name, or only checks it in a dry run. @throws MusterError its refusal */
  async command(command: Command): Promise<void> {
    await change(this.#facade, this.#request, command, this.dryRun ? { dryRun: "true" } : {});
  }

  /** Sends a command that is not the subject of the request, and is not audited as such. */
  async internally(command: Command): Promise<void> {
    await this.#facade.command(command, COMMAND_MS);
  }

  /** Changes nothing. @throws MusterError the refusal of any of the commands, if they were sent in this order */
  async rehearse(commands: readonly Command[]): Promise<void> {
    const steps = commands.map((command) => ({ what: "command", command }) as const);
    await this.#facade.whatIf(steps, runnerOf(this.#request), false);
  }

  /** @returns null if the node does not answer */
  tryOn<Name extends MachineOrderName>(node: string, name: Name, order: MachineOrder<Name>) {
    const method = LONG_ORDERS.includes(name) ? "machineChange" : "machineQuery";
    return this.#facade.rpc.ask(node, method, { name, order }) as Promise<MachineAnswer<Name> | null>;
  }

  /** @throws MusterError MUSTER_MACHINE_REFUSED with the node's reason */
  async on<Name extends MachineOrderName>(
    node: string,
    name: Name,
    order: MachineOrder<Name>,
  ): Promise<MachineResult<Name>> {
    const answer = await this.tryOn(node, name, order);
    if (answer === null) throw refused(`${node} does not answer`, `muster why ${quoteWord(node)}`);
    if ("problem" in answer) throw refused(`On ${node}, ${answer.problem}`);
    return answer.result;
  }

  /** @throws MusterError if the resource fails, or is not online (on `node`) within two minutes */
  async untilOnline(resource: string, node?: string): Promise<void> {
    const untilMs = monotonicMs() + WAIT_MS;
    for (;;) {
      const { state, ownerNode, reason } = describeResource(this.state, resource);
      if (state === "Online" && ownerNode === (node ?? ownerNode)) return;
      if (state === "Failed" || monotonicMs() > untilMs)
        throw refused(`'${resource}' is not online: ${reason.text}`, "muster events");
      await sleepMs(POLL_MS);
    }
  }

  /** A locally administered address in QEMU's range that no machine of the cluster has. */
  readonly newMac = (): string => {
    const taken = describeMachines(this.state).flatMap(
      ({ hardware }) => hardware?.networks.map(({ mac }) => mac) ?? [],
    );
    for (;;) {
      const mac = `52:54:00${randomBytes(3).toString("hex").replaceAll(/../g, ":$&")}`;
      if (!taken.includes(mac)) return mac;
    }
  };
}

/** @param command what to run next, unless the problem includes it */
export function refused(problem: string, command?: string): MusterError {
  return new MusterError("MUSTER_MACHINE_REFUSED", {
    problem: problem.replace(/\.$/, ""),
    next: command === undefined ? "When that is fixed, repeat the command." : `Next: ${command}`,
  });
}
