import type { ClusterClient } from "../client/cluster-client.ts";
import { flag, name, optional, text } from "../model/commands/field.ts";
import type { Fields, ValuesOf } from "../model/commands/field.ts";
import type { FieldsOf as FieldsOfNamed, NameOfCommand } from "../model/commands/index.ts";
import { namedCommands } from "../model/commands/syntax.ts";
import { invalid } from "../model/errors.ts";
import { PROCEDURE_LIMIT_MS, routeOf } from "../model/procedures/declaration.ts";
import type { Procedure } from "../model/procedures/declaration.ts";
import { isProcedure, procedures } from "../model/procedures/index.ts";
import type { InputOf, ProcedureName } from "../model/procedures/index.ts";
import { ntHash } from "../platform/security/nt-hash.ts";

/**
 * Requests that scripts can send besides the declared commands and procedures: the command line has hand-written forms
 * of these.
 */

export interface Request {
  /** Method and path, as in the declaration of a command. */
  readonly api: string | null;
  readonly description: string;
  readonly fields: Fields;
  /** Fields that go into the query string. */
  readonly inQuery?: readonly string[];
}

const line = (description: string) => text(description, 512);
const password = line("only its NT hash is sent");
const { "share user add": addUser, "share user set": setUser } = procedures;
const { role: server, user, groups } = addUser.fields;
const sessions = {
  role: name("the role of the file server"),
  client: optional(line("only the client with this address")),
  user: optional(line("only this user")),
  share: optional(line("only this share")),
  file: optional(line("only clients that have this file open; the end of its path is enough")),
};
const ofVm = { group: name("the virtual machine") };

export const requests = {
  "share user add": { ...addUser, description: addUser.description, fields: { role: server, user, password, groups } },
  "share user set": {
    ...setUser,
    description: setUser.description,
    fields: { role: server, user, password: optional(password), groups },
  },
  "share clients": {
    api: "GET /file-servers/:role/sessions",
    description: "The connected SMB clients, each with its open files",
    fields: sessions,
    inQuery: ["client", "user", "share", "file"],
  },
  "share close": {
    api: "POST /file-servers/:role/sessions/close",
    description: "Disconnect the SMB clients that match, and return them. That closes all their files in the share",
    fields: sessions,
  },
  "vm snapshot list": {
    api: "GET /machines/:group/snapshots",
    description: "Its snapshots, oldest first",
    fields: ofVm,
  },
  "vm export": {
    api: "GET /machines/:group/libvirt",
    description: "Its hardware as libvirt's domain XML",
    fields: ofVm,
  },
  "cluster validate": {
    api: "POST /validations",
    description: "Validate the cluster, and return the report",
    fields: { fix: optional(flag("make the repairs that findings name")) },
  },
} satisfies Readonly<Record<string, Request>>;

type RequestName = keyof typeof requests;

/** Everything that a script can run. */
export type CommandName = NameOfCommand | ProcedureName | RequestName;

export type FieldsOf<Name extends CommandName> = Name extends RequestName
  ? ValuesOf<(typeof requests)[Name]["fields"]>
  : Name extends ProcedureName
    ? InputOf<Name>
    : FieldsOfNamed<Extract<Name, NameOfCommand>>;

/** @throws MusterError if there is no such command */
export function requestNamed(command: string): Request {
  if (Object.hasOwn(requests, command)) return requests[command as RequestName];
  if (isProcedure(command)) {
    const declaration: Procedure = procedures[command];
    return { ...declaration, description: declaration.description, inQuery: routeOf(declaration).inQuery };
  }
  const found = namedCommands.get(command);
  if (found === undefined) throw invalid(command, "there is no such command");
  return { ...found.declaration, description: found.named.description ?? found.declaration.description };
}

type Values = Readonly<Record<string, unknown>>;

/** @param timeoutMs limits the waits of a procedure @returns the answer of the API @throws MusterError the refusal */
export async function runRequest(
  client: ClusterClient,
  command: CommandName,
  values: Values,
  timeoutMs?: number,
): Promise<unknown> {
  if (isProcedure(command)) {
    const input = command === "share user add" || command === "share user set" ? withHash(values) : values;
    return client.procedure(command, input as never, { timeoutMs });
  }
  if (namedCommands.has(command)) return client.run(command as NameOfCommand, values as never);
  const { api, fields, inQuery = [] } = requestNamed(command);
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  for (const [field] of given) if (!Object.hasOwn(fields, field)) throw invalid(field, "the command has no such field");
  for (const [field, { isOptional }] of Object.entries(fields))
    if (!isOptional && values[field] === undefined) throw invalid(field, "it is missing");
  const [method, route = ""] = api!.split(" ");
  const path = `/v1${route.replace(/:(\w+)/g, (_, field: string) => encodeURIComponent(String(values[field])))}`;
  const rest = given.filter(([field]) => !route.includes(`:${field}`));
  const query = Object.fromEntries(rest.flatMap(([key, value]) => (inQuery.includes(key) ? [[key, `${value}`]] : [])));
  const body = Object.fromEntries(rest.filter(([field]) => !inQuery.includes(field)));
  const options = { query, timeoutMs: PROCEDURE_LIMIT_MS };
  if (method === "GET") return client.get(path, options);
  return client.send(method as "POST", path, method === "DELETE" ? options : { ...options, body });
}

function withHash({ password: clear, ...rest }: Values): Values {
  if (clear === undefined) return rest;
  if (typeof clear !== "string" || clear === "") throw invalid("password", "a text that is not empty is required");
  return { ...rest, passwordHash: ntHash(clear) };
}
