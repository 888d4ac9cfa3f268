import { pathFields } from "../commands/declaration.ts";
import type { Pending } from "../commands/declaration.ts";
import type { Field, Fields } from "../commands/field.ts";
import type { Effect, Plan } from "../explanations.ts";
import type { DeclaredSubject, LockStrength } from "../locks.ts";
import { OPERATION_STEP_LIMIT_MS } from "../operations.ts";

/**
 * A request that takes several commands, or work on a node. The node that receives it runs it (src/api/procedures), so
 * clients only collect its fields and show its outcome. The route, the command line, the console's form, the scripts
 * and the reference follow from this declaration.
 */
export interface Procedure {
  /** Method and path; a part of the path with a colon is a field. */
  readonly api: `${"POST" | "PUT" | "PATCH" | "DELETE"} /${string}`;
  /** What it locks. null = it changes no role, or only with commands that each wait for the lock. */
  readonly subject: DeclaredSubject | null;
  /** Without a full stop: "Grow a disk of a virtual machine". */
  readonly description: string;
  /** In the order of the help and the form. */
  readonly fields: Fields;
  /** The fields that are arguments instead of options. Default: those in the path, or else a required `name`. */
  readonly arguments?: readonly string[];
  /** The fields that are sent in the query string. A DELETE has no body, so it sends all of them there. */
  readonly inQuery?: readonly string[];
  /** The command line offers --no-wait, because the outcome can have `pending` or `unconfirmed`. */
  readonly waits?: true;
  /** Operators may run it on their own roles; the path names the object. Default: it needs full access. */
  readonly needs?: "Operate";
  /** Printed below the help. */
  readonly help?: string;
  /** For the compiler alone, see {@link answer}. */
  readonly answers?: ProcedureOutcome;
}

/** The result of a procedure, or the plan of its dry run. */
export interface ProcedureOutcome {
  /** The name of the object that it was about. */
  readonly name: string;
  /** For a request that has created an object: the last part of its path. */
  readonly id?: string;
  /** The steps that were done, or that a dry run would do. Each is in the imperative: "Create the disk …". */
  readonly steps: readonly string[];
  /** Whole sentences. */
  readonly warnings: readonly string[];
  /** The result, in whole sentences. */
  readonly message?: string;
  /** Advice on what to do next, with its command. */
  readonly next?: readonly string[];
  /** The effect of a dry run on the roles. */
  readonly plan?: Plan;
  /** With `plan`: the commands that were planned. They can be steps of a what-if. */
  readonly commands?: readonly object[];
  /** The object as its query shows it, or as it was before its removal. */
  readonly object?: unknown;
  /** The last command, whose effect the client may wait for. */
  readonly pending?: Pending;
  /** With `waitMs` in the query: the outcome of waiting for `pending`. */
  readonly effect?: Effect;
  /** The change is stored, but its server has not confirmed it in time: the problem, and a command that explains it. */
  readonly unconfirmed?: { readonly what: string; readonly command: string };
}

/** Copying or reverting a disk can take hours. Clients notice a dead node by TCP keepalive. */
export const PROCEDURE_LIMIT_MS = 4 * OPERATION_STEP_LIMIT_MS;

/** Keeps the types of the fields. */
export function procedure<const One extends Procedure>(declaration: One): One {
  return declaration;
}

export function subject(kind: DeclaredSubject["kind"], lock: LockStrength, ...fields: string[]): DeclaredSubject {
  return { kind, fields, lock };
}

/** Declares the type of an answer that has more fields. It must be a named interface, for /openapi.json. */
export function answer<Outcome extends ProcedureOutcome>(): Outcome {
  return {} as Outcome;
}

/** The names of the fields that are arguments of the command line, in order. */
export function argumentsOf(declaration: Procedure): readonly string[] {
  const inPath = pathFields(declaration);
  const hasName = inPath.length === 0 && declaration.fields["name"]?.isOptional === false;
  return declaration.arguments ?? (hasName ? ["name"] : inPath);
}

/** The fields that people can enter. The others are for programs. */
export function enteredFields({ fields }: Procedure): (readonly [name: string, field: Field])[] {
  return Object.entries(fields).filter(
    ([, { written }]) => written !== "data" && !(typeof written === "object" && "propertiesOf" in written),
  );
}

/** The route of a procedure, and the part of the request that carries each field. */
export function routeOf(declaration: Procedure) {
  const [method, url] = declaration.api.split(" ") as ["POST" | "PUT" | "PATCH" | "DELETE", string];
  const inPath = pathFields(declaration);
  const rest = Object.keys(declaration.fields).filter((name) => !inPath.includes(name));
  const inQuery = method === "DELETE" ? rest : (declaration.inQuery ?? []);
  return { method, url, inPath, inQuery, inBody: rest.filter((name) => !inQuery.includes(name)) };
}
