import type { Static, TSchema } from "typebox";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { NlbFacade } from "../host/facade.ts";

/** The route tables of the load balancing API. */

export const PREFIX = "/v1/nlb";

type Frozen<Value> = Value extends object ? { readonly [Key in keyof Value]: Frozen<Value[Key]> } : Value;

interface RouteOf<Query extends TSchema, Body extends TSchema, Answer extends TSchema> {
  readonly method: "GET" | "POST" | "PUT" | "PATCH";
  readonly path: string;
  /** Generators of clients name a function by it. */
  readonly operationId: string;
  readonly tag: "cluster" | "host" | "rule" | "event" | "peer";
  readonly summary: string;
  readonly query?: Query;
  readonly body?: Body;
  readonly answer: Answer;
  /** `host` in the query can name another host: the request is passed on to it. */
  readonly isForOneHost?: boolean;
  /** Reports what is wrong with a body more plainly than its schema does. @throws MusterError */
  readonly check?: (body: unknown) => void;
  /** Runs when the answer has been sent. */
  readonly afterwards?: (facade: NlbFacade) => void;
  readonly run: (
    facade: NlbFacade,
    asked: { readonly query: Static<Query>; readonly body: Static<Body> },
  ) => Frozen<Static<Answer>> | Promise<Frozen<Static<Answer>>>;
}

export type Route = RouteOf<TSchema, TSchema, TSchema>;

/** Has the compiler compare what a route does with its schemas. */
export function route<Query extends TSchema, Body extends TSchema, Answer extends TSchema>(
  one: RouteOf<Query, Body, Answer>,
): Route {
  return one as unknown as Route;
}

export function addRoute(server: ApiServer, facade: NlbFacade, one: Route): void {
  const { method, path, check, afterwards, query: querystring, body } = one;
  server.route({
    method,
    url: path,
    preValidation: async (request) => {
      // Without a body all its fields are left out.
      if (body !== undefined) request.body ??= {};
      check?.(request.body);
    },
    ...(afterwards === undefined
      ? {}
      : { onResponse: async (_request, { statusCode }) => (statusCode === 200 ? afterwards(facade) : undefined) }),
    schema: {
      operationId: one.operationId,
      tags: [one.tag],
      summary: one.summary,
      ...(querystring === undefined ? {} : { querystring }),
      ...(body === undefined ? {} : { body }),
      response: { 200: one.answer, ...failures },
    },
    handler: async (request) => {
      const { host, ...query } = request.query as Readonly<Record<string, string>>;
      if (one.isForOneHost !== true || host === undefined || Number(host) === facade.configuration.host.id)
        return one.run(facade, { query, body: request.body });
      const rest = new URLSearchParams(query).toString();
      return facade.passOn(Number(host), {
        method,
        path: `${PREFIX}${path}${rest === "" ? "" : `?${rest}`}`,
        body: request.body,
      });
    },
  });
}
