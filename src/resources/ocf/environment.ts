import type { PropertyBag } from "../../model/properties/definition.ts";
import { LOCAL_DATA } from "../../model/properties/generic-service.ts";
import { programLimitProperties } from "../../model/properties/program-limits.ts";
import type { AgentName } from "../../model/roles/agents.ts";
import { AgentProperty } from "../../model/roles/agents.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";

/** An agent's environment. It inherits nothing from the service. */

/** As Pacemaker knows it; some distributions have another one. */
export const OCF_ROOT = process.env["OCF_ROOT"] ?? "/usr/lib/ocf";
/** The PATH of agents. They need programs that are only in an administrator's PATH. */
export const PATH = SYSTEM_PATH;
/** Some agents take all the time that they are given, and then some. */
const SHARE = 2 / 3;

/** Instead of the name of a resource, when there is none. */
export const QUERY_INSTANCE = "muster-question";

export interface AgentCall {
  readonly name: AgentName;
  /** Names the files in which agents keep what they know. It never changes, and no other resource has it. */
  readonly instance: string;
  /** Only the values that the administrator set: agents apply their own defaults. */
  readonly values: PropertyBag;
  /** 0 = once, to find out: agents ask less of themselves then. */
  readonly intervalMs: number;
  readonly checkLevel: number;
  /** How long Muster waits for the answer. */
  readonly limitMs: number;
}

/** How long to wait for an agent that declares this timeout. */
export function waitFor(statedMs: number): number {
  return Math.round(statedMs / SHARE);
}

/** The whole environment of a call. */
export function environmentOf({ name, instance, values, ...call }: AgentCall): Record<string, string> {
  const own: readonly string[] = [
    ...Object.values(AgentProperty),
    LOCAL_DATA,
    ...programLimitProperties.map((one) => one.name),
  ];
  const parameters = Object.entries(values)
    .filter(([property, value]) => !own.includes(property) && value !== "")
    .map(([property, value]) => [property, String(value)] as const);
  return {
    PATH,
    OCF_ROOT,
    OCF_RA_VERSION_MAJOR: "1",
    OCF_RA_VERSION_MINOR: "1",
    OCF_RESOURCE_INSTANCE: instance,
    OCF_RESOURCE_PROVIDER: name.provider,
    OCF_RESOURCE_TYPE: name.agent,
    ...Object.fromEntries(
      [...parameters, ...extraParameters(values)].map(([parameter, value]) => [`OCF_RESKEY_${parameter}`, value]),
    ),
    OCF_RESKEY_CRM_meta_interval: String(call.intervalMs),
    OCF_RESKEY_CRM_meta_timeout: String(Math.floor(call.limitMs * SHARE)),
    ...(call.checkLevel === 0 ? {} : { OCF_CHECK_LEVEL: String(call.checkLevel) }),
  };
}

/** ExtraParameters by their names. @throws Error for one that is not NAME=VALUE */
export function extraParameters(values: PropertyBag): readonly (readonly [name: string, value: string])[] {
  const pairs = values[AgentProperty.Extra];
  return (Array.isArray(pairs) ? pairs.map(String) : []).map((pair) => {
    const [, name, value] = /^([A-Za-z_][A-Za-z0-9_]*)=([^\0]*)$/s.exec(pair) ?? [];
    if (name === undefined || value === undefined) throw new Error(`'${pair}' is not NAME=VALUE`);
    return [name, value];
  });
}
