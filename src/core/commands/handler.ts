import type { Command, CommandOf } from "../../model/commands/index.ts";
import type { NamedKind, ObjectChange } from "../../model/events.ts";
import type { Stamp } from "../../model/inputs.ts";
import type { EventFields, StepContext } from "../context/context.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * The run-time effect of a command. It may refuse by throwing, if its command wrote nothing durable. Returns a remark
 * for the caller, or null.
 */
export type Reaction = (context: StepContext) => string | null;

/** The context of the configure phase: durable tables (the others refuse) and the stamp, which is part of the log. */
export interface Configuring {
  readonly state: ClusterState;
  readonly stamp: Stamp;
}

export type { CommandOf } from "../../model/commands/index.ts";

/** The handler of each command. */
export type Handlers = {
  readonly [Verb in Command["verb"]]: (configuring: Configuring, command: CommandOf<Verb>) => Reaction;
};

export function logChanged(
  context: StepContext,
  group: string | null,
  text: string,
  resource: string | null = null,
  more: Pick<EventFields, "change" | "groupId" | "resourceId"> = {},
): string {
  return context.event("ConfigurationChanged", { group, resource, text, ...more });
}

/** For the event about a change; undefined = the name is as before. */
export function renameOf(kind: NamedKind, formerName: string, name: string): ObjectChange | undefined {
  return name === formerName ? undefined : { kind, what: "renamed", name, formerName };
}

/** Reports that a role has changed, perhaps in its name. */
export function logRoleChanged(context: StepContext, formerName: string, name: string): string {
  const text = `Role '${formerName}' was changed.${renamed(formerName, name)}`;
  return logChanged(context, name, text, null, { change: renameOf("role", formerName, name) });
}

/** As {@link logRoleChanged}, for a resource of `group`. */
export function logResourceChanged(context: StepContext, group: string, formerName: string, name: string): string {
  const text = `Resource '${formerName}' was changed.${renamed(formerName, name)}`;
  return logChanged(context, group, text, name, { change: renameOf("resource", formerName, name) });
}

/** For a sentence about a change: the new name; empty = the name is as before. */
export function renamed(before: string, name: string): string {
  return name === before ? "" : ` Its name is now '${name}'.`;
}

/** The reaction of a command without run-time effect: its step checks no role. */
export const NO_REACTION: Reaction = () => null;
