import { invalid, MusterError } from "../errors.ts";
import { PROCEDURE_LIMIT_MS, routeOf } from "./declaration.ts";
import type { Procedure } from "./declaration.ts";
import { procedures } from "./index.ts";
import type { InputOf, OutcomeOf, ProcedureName } from "./index.ts";

/** How a procedure is sent, for the clients in Node and in the browser. */

export interface ProcedureOptions {
  /** Nothing is changed; the outcome has the steps that would be taken. */
  readonly dryRun?: boolean | undefined;
  /** Limits each wait of the procedure for a state; default: it lasts while the work advances. */
  readonly timeoutMs?: number | undefined;
  /** false = do not wait for a server to confirm the change. */
  readonly wait?: boolean | undefined;
}

type Query = Readonly<Record<string, string | undefined>>;

/** Sends one HTTP request. @param path below /v1 */
type Send = (
  method: ReturnType<typeof routeOf>["method"],
  path: string,
  options: { readonly query: Query; readonly body: unknown; readonly timeoutMs: number },
) => Promise<unknown>;

/**
 * Has a node run a procedure.
 *
 * @throws MusterError its failure; MUSTER_SERVICE_TOO_OLD if the node's release lacks the procedure or a field
 */
export async function sendProcedure<Name extends ProcedureName>(
  send: Send,
  name: Name,
  input: InputOf<Name>,
  { dryRun, timeoutMs, wait }: ProcedureOptions = {},
): Promise<OutcomeOf<Name>> {
  const declaration: Procedure = procedures[name];
  const values: Readonly<Record<string, unknown>> = input;
  const { method, url, inPath, inQuery, inBody } = routeOf(declaration);
  checkFields(declaration, values, inPath);
  const path = url.replace(/:(\w+)/g, (_, field: string) => encodeURIComponent(String(values[field])));
  const query = {
    ...Object.fromEntries(inQuery.map((field) => [field, values[field]?.toString()])),
    dryRun: dryRun === true ? "true" : undefined,
    timeoutMs: timeoutMs?.toString(),
    wait: wait === false ? "false" : undefined,
  };
  const body = inBody.length === 0 ? undefined : Object.fromEntries(inBody.map((field) => [field, values[field]]));
  const limitMs = PROCEDURE_LIMIT_MS + (timeoutMs ?? 0);
  const answer = await send(method, path, { query, body, timeoutMs: limitMs }).catch((error: unknown) => {
    throw isUnknownToService(error) ? new MusterError("MUSTER_SERVICE_TOO_OLD", { request: name }) : error;
  });
  return answer as OutcomeOf<Name>;
}

function checkFields({ fields }: Procedure, values: Readonly<Record<string, unknown>>, inPath: readonly string[]) {
  for (const [field, value] of Object.entries(values))
    if (value !== undefined && !Object.hasOwn(fields, field)) throw invalid(field, "the command has no such field");
  for (const [field, { isOptional }] of Object.entries(fields))
    if (!isOptional && values[field] === undefined) throw invalid(field, "it is missing");
  // The address would be that of another object: /machines/a/snapshots/.. is /machines/a/.
  for (const field of inPath)
    if (/^\.{0,2}$/.test(String(values[field]))) throw invalid(field, `'${String(values[field])}' is not a name`);
}

/** Recognizes how every release refuses an unknown route or field. This client sends only declared ones. */
function isUnknownToService(error: unknown): boolean {
  return /^path: there is no .*; see \/openapi\.json$|^\w+: must NOT have additional properties$/.test(
    MusterError.from(error).message,
  );
}
