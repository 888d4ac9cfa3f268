import { queries } from "../../client/queries.ts";
import type { AnswerOf, QueryName } from "../../client/queries.ts";
import type { Command } from "../../model/commands/index.ts";
import { requestOf } from "../../model/commands/request.ts";
import type { ErrorBody } from "../../model/errors.ts";
import type { Done } from "../../model/explanations.ts";

/** The cluster's API, as a page asks it: the session's cookie goes along by itself. */

type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
type Query = Readonly<Record<string, string | undefined>>;

interface Options {
  readonly query?: Query;
  readonly body?: unknown;
  /** Instead of the cookie, for a login. */
  readonly token?: string;
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 20_000;

/** The cluster said no, or nobody answered; the message is for people. */
export class Refusal extends Error {
  /** 0 = nobody answered. */
  readonly status: number;
  /** What to do next. */
  readonly next: string;
  /** The input that is wrong; null = none is. */
  readonly field: string | null;

  constructor(status: number, { message, next, field }: Pick<ErrorBody, "message" | "next" | "field">) {
    super(message);
    this.status = status;
    this.next = next;
    this.field = field;
  }
}

/** @throws Refusal */
export async function call<Answer>(method: Method, path: string, options: Options = {}): Promise<Answer> {
  const response = await open(method, path, options);
  return (await response.json()) as Answer;
}

/** An answer as it comes. @throws Refusal */
export async function text(path: string): Promise<string> {
  const response = await open("GET", path, {});
  return response.text();
}

async function open(method: Method, path: string, options: Options): Promise<Response> {
  const { query = {}, body, token, timeoutMs = TIMEOUT_MS } = options;
  const given = Object.entries(query).filter((pair): pair is [string, string] => pair[1] !== undefined);
  const search = new URLSearchParams(given).toString();
  let response: Response;
  try {
    response = await fetch(`/v1${path}${search === "" ? "" : `?${search}`}`, {
      method,
      signal: AbortSignal.timeout(timeoutMs),
      headers: {
        "muster-console": "1",
        ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
        ...(body === undefined ? {} : { "content-type": "application/json" }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  } catch {
    throw new Refusal(0, {
      message: `${location.host} is not responding.`,
      next: "Wait, or try another node.",
      field: null,
    });
  }
  if (response.ok) return response;
  const answer = (await response.json().catch(() => null)) as { readonly error?: ErrorBody } | null;
  throw new Refusal(
    response.status,
    answer?.error ?? { message: `The request failed with status ${response.status}.`, next: "Try again.", field: null },
  );
}

/** @param about the name of what the question is about; none for a list. @throws Refusal */
export function ask<Name extends QueryName>(question: Name, about = ""): Promise<AnswerOf<Name>> {
  return call(
    "GET",
    queries[question].path.replace(/:\w+/, () => encodeURIComponent(about)),
  );
}

/** Runs a command, or only plans it. @throws Refusal nothing was changed then, unless nobody answered */
export function command(one: Command, isDryRun = false): Promise<Done> {
  const { method, path, query, body } = requestOf(one);
  return call(method, path, { query: { ...query, dryRun: isDryRun ? "true" : undefined }, body });
}
