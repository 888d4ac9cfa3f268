import type { FastifyReply, FastifyRequest } from "fastify";
import { settle } from "../client/settle.ts";
import type { Reader } from "../client/settle.ts";
import type { Pending } from "../model/commands/declaration.ts";
import { MusterError } from "../model/errors.ts";
import type { Effect } from "../model/explanations.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { answerQuery } from "./routes/queries.ts";

/** Waiting in the service (client/settle.ts), for procedures and for clients that send `waitMs`. */

const EVENTS_MAX = 1_000;

/** Reads this node's state as the routes do. */
export function localReader(facade: ServiceFacade, request: FastifyRequest): Reader {
  return {
    async ask(query, name = "") {
      await facade.viewSettled();
      return answerQuery(facade, query, name, request);
    },
    listEvents: async (query) => (await facade.history.events.list({ ...query, limit: EVENTS_MAX })).events,
  };
}

/**
 * Waits until a command has had its effect, `waitMs` have passed ("auto": it no longer advances), or the client has
 * gone. It never throws: the command was accepted, and an error status would have it audited and reported as refused.
 */
export function effectOf(reader: Reader, pending: Pending, waitMs: string, reply: FastifyReply): Promise<Effect> {
  const limitMs = waitMs === "auto" ? undefined : Number(waitMs);
  const gone = new AbortController();
  reply.raw.once("close", () => gone.abort());
  return settle(reader, pending, { limitMs, signal: gone.signal }).then(
    (text) => ({ text, error: null }),
    (error: unknown) => ({ text: "", error: MusterError.from(error).toBody() }),
  );
}
