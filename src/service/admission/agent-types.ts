import { agentTypeOf, describeResourceType } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { CallFigures, ResourceTypeAnswer } from "../../model/calls.ts";
import { MusterError } from "../../model/errors.ts";
import type { Hypothesis } from "../../model/explanations.ts";
import type { Command } from "../../model/inputs.ts";
import type { ResourceTypeRecord } from "../../model/objects.ts";
import { agentTypeName, parseAgentName } from "../../model/roles/agents.ts";
import type { AgentName } from "../../model/roles/agents.ts";
import { installedAgents, isInstalled, readAgent } from "../../resources/ocf/agents.ts";
import type { AgentAnswer } from "../peers/payloads.ts";
import type { Rpc } from "../peers/rpc.ts";

export async function describeAgent(name: AgentName): Promise<AgentAnswer> {
  return isInstalled(name) ? readAgent(name).catch((error: Error) => error.message) : null;
}

/** OCF agents are not all known to the cluster beforehand: one becomes a resource type when it is first used. */
export class AgentTypes {
  readonly #state: () => ClusterState;
  readonly #others: Rpc;
  readonly #nodeName: string;

  constructor(state: () => ClusterState, others: Rpc, nodeName: string) {
    this.#state = state;
    this.#nodeName = nodeName;
    this.#others = others;
  }

  /** Types of agents of this node. */
  installed(): readonly string[] {
    return installedAgents();
  }

  /** The agent that a command needs and the cluster does not know yet; null = none. */
  missing(command: Command): AgentName | null {
    return command.verb === "resource.create" && this.isUnregistered(command.type)
      ? parseAgentName(command.type)
      : null;
  }

  /** Whether the type names an agent that the cluster does not know yet. */
  isUnregistered(type: string): boolean {
    const name = parseAgentName(String(type));
    return name !== null && agentTypeOf(this.#state(), agentTypeName(name)) === undefined;
  }

  /**
   * The command that registers the agent's type. @throws MusterError MUSTER_TYPE_NOT_FOUND when no node has the agent
   */
  async registration(name: AgentName): Promise<Extract<Command, { verb: "type.register" }>> {
    return { verb: "type.register", type: await this.#find(name) };
  }

  /** @returns null if the type needs none @throws MusterError as {@link registration} */
  async registrationOf(type: string): Promise<Command | null> {
    const agent = this.missing({ verb: "resource.create", name: "", group: "", type });
    return agent === null ? null : this.registration(agent);
  }

  /** Steps of a what-if, each behind the registration that it needs. @throws MusterError MUSTER_TYPE_NOT_FOUND */
  async withRegistrations(steps: readonly Hypothesis[]): Promise<readonly Hypothesis[]> {
    const complete: Hypothesis[] = [];
    for (const step of steps) {
      const agent = step.what === "command" ? this.missing(step.command) : null;
      if (agent !== null) complete.push({ what: "command", command: await this.registration(agent) });
      complete.push(step);
    }
    return complete;
  }

  /** @param type as people write it @throws MusterError MUSTER_TYPE_NOT_FOUND */
  async show(type: string): Promise<ResourceTypeAnswer> {
    const view = describeResourceType(
      this.#state(),
      this.isUnregistered(type) ? await this.#find(parseAgentName(type)!) : type,
    );
    const [own, others] = await Promise.all([this.callsHere(), this.#others.askOthers("calls", null)]);
    const calls = [{ node: this.#nodeName, answer: own }, ...others].flatMap(({ node, answer }) =>
      (answer ?? []).filter((figures) => figures.type === view.name).map((figures) => ({ node, ...figures })),
    );
    return { ...view, calls };
  }

  /** The call statistics of all types on this node. */
  async callsHere(): Promise<readonly CallFigures[]> {
    return (await this.#others.ask(this.#nodeName, "calls", null)) ?? [];
  }

  async #find(name: AgentName): Promise<ResourceTypeRecord> {
    let answer = await describeAgent(name);
    if (answer === null || typeof answer === "string") {
      const others = await this.#others.askOthers("agent", name);
      const found = others.find((one) => typeof one.answer === "object" && one.answer !== null);
      answer = found?.answer ?? answer;
    }
    if (answer !== null && typeof answer === "object") return answer;
    const type = agentTypeName(name);
    if (answer !== null) throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: type, problem: answer });
    throw new MusterError("MUSTER_AGENT_NOT_FOUND", { field: "type", name: type });
  }
}
