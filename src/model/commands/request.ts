import { invalid } from "../errors.ts";
import { bodyFields, pathFields } from "./declaration.ts";
import type { Declaration } from "./declaration.ts";
import { commands } from "./index.ts";
import type { Command } from "./index.ts";

/** How a command is asked for by the API; the path is below its version. */
export interface CommandRequest {
  readonly method: "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly query: Readonly<Record<string, string | undefined>>;
  readonly body: unknown;
}

/** @throws Error for a command that only services send; MusterError for a field that it does not have */
export function requestOf(command: Command): CommandRequest {
  const declaration: Declaration = commands[command.verb];
  if (declaration.api === null) throw new Error(`${command.verb} is not for clients`);
  const [method, route] = declaration.api.split(" ") as [CommandRequest["method"], string];
  const values = command as unknown as Readonly<Record<string, unknown>>;
  const unknown = Object.keys(values).find(
    (name) => name !== "verb" && values[name] !== undefined && !Object.hasOwn(declaration.fields, name),
  );
  if (unknown !== undefined)
    throw invalid(unknown, `the command has no such field. Its fields: ${Object.keys(declaration.fields).join(", ")}`);
  // The address would be that of another object: /groups/san/iscsi-disks/.. is /groups/san/.
  const dots = pathFields(declaration).find((name) => values[name] === "." || values[name] === "..");
  if (dots !== undefined) throw invalid(dots, `'${String(values[dots])}' is not a name`);
  const path = pathFields(declaration).reduce(
    (before, name) => before.replace(`:${name}`, () => encodeURIComponent(String(values[name]))),
    route,
  );
  if (method === "DELETE") {
    const flags = bodyFields(declaration).filter((name) => values[name] === true);
    return { method, path, query: Object.fromEntries(flags.map((name) => [name, "true"])), body: undefined };
  }
  const body = Object.fromEntries(bodyFields(declaration).map((name) => [name, values[name]]));
  return { method, path, query: {}, body };
}
