import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import { setTimeout as sleepMs } from "node:timers/promises";
import type { FastifyReply, FastifyRequest } from "fastify";
import { invalid, MusterError } from "../model/errors.ts";
import { decodeText } from "../model/text/decoding.ts";
import { askFor } from "../platform/http/http-server.ts";
import type { ApiServer } from "../platform/http/http-server.ts";
import type { Provider } from "./core/provider.ts";
import type { Namespace } from "./schema/definition.ts";
import type { Lists } from "./ws-management/lists.ts";

/** More than any tool sends: one object with all its properties. */
const REQUEST_BYTES_MAX = 512 * 1_024;
/** Longer responses are streamed. */
const PIECE_LENGTH = 64 * 1_024;

export interface ToolOptions {
  /** Asked once, when the first tool asks. Most nodes never see one, and carry neither classes nor protocols. */
  readonly namespaces: () => Promise<readonly Namespace[]>;
  /** Where the API has the paths that the classes ask for. */
  readonly prefix: string;
}

/**
 * The listeners for management tools: CIM-XML at /cimom, WS-Management at /wsman. They ask the API of the same server,
 * on behalf of the caller, so that there is one check of rights and one record of changes.
 */
export async function toolRoutes(server: ApiServer, options: ToolOptions): Promise<void> {
  const providerFor = providers(server, options);
  await server.register(async (scope) => {
    scope.removeAllContentTypeParsers();
    const parser = { parseAs: "buffer", bodyLimit: REQUEST_BYTES_MAX } as const;
    scope.addContentTypeParser("application/xml", parser, async (_request: FastifyRequest, body: Buffer) => body);
    scope.addHook("onRequest", async ({ headers }) => {
      // Tools send all kinds of content types, or none.
      headers["content-type"] = "application/xml";
      // Other sites must not be able to use a password that the browser has cached.
      if (headers.origin !== undefined)
        throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "Origin", problem: "pages cannot ask here" });
    });
    scope.addHook("onSend", async (_request, reply) => {
      if (reply.statusCode === 401) void reply.header("www-authenticate", 'Basic realm="Muster"');
    });
    // Any authenticated user may send a request. Each operation is authorized where it runs.
    const config = { needs: "Read", takesPassword: true } as const;
    scope.post("/cimom", { config, schema: { hide: true } }, async (request, reply) => {
      const { answerCimXml } = await import("./cim-xml/answer.ts");
      const provider = await providerFor(request);
      const pieces = await answerCimXml(provider, () => textOf(request), request.host);
      void reply.header("cimoperation", "MethodResponse");
      return sendPieces(reply.type('application/xml; charset="utf-8"'), pieces);
    });
    let lists: Lists | undefined;
    scope.post("/wsman", { config, schema: { hide: true } }, async (request, reply) => {
      const { answerWsManagement } = await import("./ws-management/answer.ts");
      const listing = await import("./ws-management/lists.ts");
      lists ??= new listing.Lists();
      const around = {
        provider: await providerFor(request),
        lists,
        address: `${request.protocol}://${request.host}/wsman`,
        nowMs: () => performance.now(),
        sleepMs: async (ms: number) => sleepMs(ms),
        newId: randomUUID,
      };
      const { status, text } = await answerWsManagement(around, () => textOf(request));
      return reply.status(status).type("application/soap+xml;charset=UTF-8").send(text);
    });
  });
}

function providers(server: ApiServer, options: ToolOptions): (request: FastifyRequest) => Promise<Provider> {
  let namespaces: Promise<readonly Namespace[]> | undefined;
  return async (request) => {
    const core = await import("./core/provider.ts");
    return new core.Provider({
      namespaces: await (namespaces ??= options.namespaces()),
      ask: (method, path, body) => askFor(server, request, { method, url: `${options.prefix}${path}`, body }),
    });
  };
}

/** Windows may write in two bytes a character. Each protocol reports a failure in its own form. */
function textOf({ body = Buffer.alloc(0) }: FastifyRequest): string {
  try {
    return decodeText(body as Buffer);
  } catch (error) {
    throw invalid("body", (error as Error).message);
  }
}

/** Short answers with their length, because some clients need it. */
function sendPieces(reply: FastifyReply, pieces: Iterable<string>): FastifyReply {
  const parts = joined(pieces);
  const first = parts.next();
  const second = parts.next();
  if (second.done === true) return reply.send(first.value ?? "");
  return reply.send(
    Readable.from(
      (function* () {
        yield first.value!;
        yield second.value;
        yield* parts;
      })(),
      { objectMode: false },
    ),
  );
}

function* joined(pieces: Iterable<string>): Generator<string, undefined> {
  let text = "";
  for (const piece of pieces) {
    text += piece;
    if (text.length < PIECE_LENGTH) continue;
    yield text;
    text = "";
  }
  if (text !== "") yield text;
}
