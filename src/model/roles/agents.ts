/** OCF agents as resource types: `ocf:PROVIDER:AGENT`, as Pacemaker's administrators write them. */

export interface AgentName {
  readonly provider: string;
  readonly agent: string;
}

/** Most agents are of this provider, and people leave it out: `ocf:nginx`. */
const USUAL_PROVIDER = "heartbeat";
const AGENT = /^ocf:(?:([A-Za-z0-9_-]+):)?([A-Za-z0-9_-][A-Za-z0-9._-]*)$/i;

/** @returns null when the text names no agent */
export function parseAgentName(type: string): AgentName | null {
  const [, provider = USUAL_PROVIDER, agent] = AGENT.exec(type) ?? [];
  return agent === undefined ? null : { provider, agent };
}

/** The name of its resource type. */
export function agentTypeName({ provider, agent }: AgentName): string {
  return `ocf:${provider}:${agent}`;
}

/** The name of a type, whichever way an agent's was written. */
export function wholeTypeName(type: string): string {
  const agent = parseAgentName(type);
  return agent === null ? type : agentTypeName(agent);
}

/**
 * Muster's own properties of every such type. Agents spell their parameters differently (`client_binary`), so these
 * hide none of them.
 */
export const AgentProperty = {
  Extra: "ExtraParameters",
  CheckLevel: "CheckLevel",
  CheckTimeout: "HealthCheckTimeout",
  StopTimeout: "StopTimeout",
} as const;

/** The shortest limit for a call of an agent. */
export const AGENT_LIMIT_MIN_MS = 1_000;

/** The agents that can only run promoted copies. */
const ONLY_PROMOTED = ["galera", "mariadb", "rabbitmq-server-ha", "Stateful"];
/** For other agents: the parameter that turns promotion on, with the value that does not. */
const PROMOTING = new Map([["pgsql", { parameter: "rep_mode", plain: "none" }]]);

/** Why the agent would need Pacemaker to promote one of its copies; undefined = it would not. */
export function promotionOf(
  { agent }: AgentName,
  valueOf: (parameter: string) => unknown,
): { readonly field: string; readonly problem: string } | undefined {
  if (ONLY_PROMOTED.includes(agent)) return { field: "type", problem: `${agent} only runs promoted copies` };
  const { parameter, plain } = PROMOTING.get(agent) ?? {};
  if (parameter === undefined || (valueOf(parameter) || plain) === plain) return undefined;
  return { field: parameter, problem: `only '${plain}' is possible` };
}
