import { queries } from "../../../client/queries.ts";
import type { AnswerOf, QueryName } from "../../../client/queries.ts";
import type { Command } from "../../../model/commands/index.ts";
import { requestOf } from "../../../model/commands/request.ts";
import type { Read, Request } from "../definition.ts";

/** The standard queries and commands, wrapped for CIM classes. */

/** @param about the name of what the question is about; none for a list */
export function ask<Name extends QueryName>(read: Read, query: Name, about?: string): Promise<AnswerOf<Name>> {
  return read<AnswerOf<Name>>(queries[query].path.replace(/:\w+/, () => encodeURIComponent(about ?? "")));
}

export function command(one: Command): Request {
  const { method, path, query, body } = requestOf(one);
  return { method, path: query["force"] === undefined ? path : `${path}?force=true`, body };
}
