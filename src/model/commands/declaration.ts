import type { LockNeed } from "../locks.ts";
import type { Fields, JsonSchema } from "./field.ts";

type Method = "POST" | "PUT" | "PATCH" | "DELETE";

/** The state that a waiting client expects when a command is done. */
export type Settled =
  | "online"
  | "offline"
  | "moved"
  | "drained"
  | "broughtBack"
  | "mayStop"
  | "onHold"
  | "stopped"
  | "started";

/** A command that was sent, with what is needed to wait for its effect (client/settle.ts). */
export interface Pending {
  readonly settled: Settled;
  /** The kind of object: role, resource, node or cluster. */
  readonly noun: string;
  readonly name: string;
  /** The node that was named for a role; null = none was. */
  readonly node: string | null;
  /** The nodes of the role before a move. */
  readonly before: readonly string[];
  /** Afterwards, wait until the nodes have mounted this shared volume. */
  readonly volume?: string;
  /** Present for a restart, after which the whole role must serve. The text is the advice if it does not; "" = none. */
  readonly restartAdvice?: string;
  /** The command's position in the log. Failures after it are reported; null = none are. */
  readonly at: { readonly epoch: number; readonly index: number } | null;
}

/**
 * A command, declared once: its type, the API's route and schema, the command line, the typed client, the fields of the
 * fuzz tests and the reference follow from it. Who carries it out stands in src/core/commands.
 */
export interface Declaration {
  /**
   * Noun and verb, for the command line and the client: "role move". Several, with values that are set already, when
   * people know it by several names. None: only services send it.
   */
  readonly names: readonly CommandName[];
  /** Method and path; a part of the path with a colon is a field. null = not by the API. */
  readonly api: `${Method} /${string}` | null;
  /** What it changes of a role, and so for which locks a user's request waits. */
  readonly lock: LockNeed;
  /** The description: "Move a role to another node". */
  readonly description: string;
  /** In the order in which people are asked for them. */
  readonly fields: Fields;
  readonly settles?: Settled;
  /** Operators may run this command: it changes what runs, and nothing that is configured. */
  readonly isOpenToOperators?: true;
  /** Whether it is tried out before it is sent: the service that is asked has a way to prove it. */
  readonly isProved?: true;
}

export interface CommandName {
  readonly name: `${string} ${string}`;
  /** Overrides the description of the declaration for this name. */
  readonly description?: string;
  readonly sets?: Readonly<Record<string, boolean>>;
  /** Fields that mean nothing under this name: it has no options for them. */
  readonly without?: readonly string[];
  /** Whether it works, and no help names it: another command does it as part of more. */
  readonly isHidden?: true;
  /** When it is done; `{field}` is filled in. */
  readonly doneMessage: string;
}

/** Keeps the types of names and fields. */
export function command<const One extends Declaration>(declaration: One): One {
  return declaration;
}

/** The fields that stand in the path of a command of the API, in order. */
export function pathFields({ api }: { readonly api: string | null }): string[] {
  return [...(api ?? "").matchAll(/:(\w+)/g)].map((match) => match[1]!);
}

/** The fields that do not stand in its path. */
export function bodyFields(declaration: Declaration): string[] {
  const inPath = pathFields(declaration);
  return Object.keys(declaration.fields).filter((field) => !inPath.includes(field));
}

/** JSON Schema of some of its fields; what is not among them is refused. */
export function schemaOf({ fields }: Pick<Declaration, "fields">, names: readonly string[]): JsonSchema {
  return {
    type: "object",
    properties: Object.fromEntries(names.map((name) => [name, fields[name]!.schema])),
    required: names.filter((name) => !fields[name]!.isOptional),
    additionalProperties: false,
  };
}
