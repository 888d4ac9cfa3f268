import type { Command, CommandOf } from "../../model/commands/index.ts";
import type { Stamp } from "../../model/inputs.ts";
import type { StepContext } from "../context/context.ts";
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
): string {
  return context.event("ConfigurationChanged", { group, resource, text });
}

/** For a sentence about a change: the new name; empty = the name is as before. */
export function renamed(before: string, name: string): string {
  return name === before ? "" : ` Its name is now '${name}'.`;
}

/** The reaction of a command without run-time effect: its step checks no role. */
export const NO_REACTION: Reaction = () => null;
