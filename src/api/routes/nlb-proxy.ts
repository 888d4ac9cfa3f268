import { request as httpRequest } from "node:http";
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import type { FastifyReply, FastifyRequest } from "fastify";
import * as Type from "typebox";
import { failures } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { MusterError } from "../../model/errors.ts";
import type { ServiceFacade } from "../../service/facade.ts";

/**
 * A machine may be a node and a host of a load balancing cluster. Two processes answer for it, and browsers speak to
 * one origin only: what people ask of the other process is passed on, after the same check of who asks.
 */

const QUERIES = ["status", "why", "who", "connections", "configuration", "events", "affinity/list"] as const;
const CHANGING = { POST: ["command", "changes", "sync", "dismissal", "tokens"], PATCH: ["host"] } as const;
const ANSWER_LIMIT_MS = 20_000;

export function nlbProxyRoutes(server: ApiServer, facade: Pick<ServiceFacade, "directory">): void {
  const add = (method: "GET" | "POST" | "PATCH", path: string): void => {
    const text = path.replaceAll("/", " ");
    server.route({
      method,
      url: `/nlb/${path}`,
      config: { passesDryRun: true },
      schema: {
        operationId: `balancing${text.replaceAll(/(?:^| )(.)/g, (_, letter: string) => letter.toUpperCase())}`,
        tags: ["balancing"],
        summary: `Forwarded to this machine's load balancing host: ${text}`,
        response: { 200: Type.Unknown(), ...failures },
      },
      handler: (request, reply) => passOn(join(facade.directory, "nlb", "api.sock"), request, reply),
    });
  };
  for (const path of QUERIES) add("GET", path);
  for (const path of CHANGING.POST) add("POST", path);
  for (const path of CHANGING.PATCH) add("PATCH", path);
}

async function passOn(
  socketPath: string,
  { method, url, body }: FastifyRequest,
  reply: FastifyReply,
): Promise<unknown> {
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    const headers = body === undefined ? {} : { "content-type": "application/json" };
    const signal = AbortSignal.timeout(ANSWER_LIMIT_MS);
    const call = httpRequest({ socketPath, method, path: url, headers, signal, agent: false }, resolve);
    call.on("error", reject).end(body === undefined ? undefined : JSON.stringify(body));
  }).catch((error: NodeJS.ErrnoException) => {
    // There is no such socket where nothing was ever balanced.
    if (error.code === "ENOENT") throw new MusterError("MUSTER_NLB_NO_HOST", { path: socketPath });
    throw new MusterError("MUSTER_NLB_HOST_SILENT", { host: "of this machine", problem: error.message });
  });
  const parts: Buffer[] = [];
  for await (const part of answer as AsyncIterable<Buffer>) parts.push(part);
  void reply.status(answer.statusCode ?? 502);
  return JSON.parse(Buffer.concat(parts).toString()) as unknown;
}
