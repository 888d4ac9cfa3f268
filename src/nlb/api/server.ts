import * as Type from "typebox";
import { toolRoutes } from "../../cim/routes.ts";
import { SessionSchema } from "../../platform/browser/session-routes.ts";
import { ConsoleSessions } from "../../platform/browser/sessions.ts";
import { failures } from "../../platform/http/answers.ts";
import { openEventStream } from "../../platform/http/event-stream.ts";
import { createHttpServer } from "../../platform/http/http-server.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { METRICS_CONTENT_TYPE } from "../../platform/http/prometheus.ts";
import type { NlbFacade } from "../host/facade.ts";
import { answerComponents } from "./answers.ts";
import { JOIN_PATH, changingRoutes } from "./changing.ts";
import { consoleRoutes } from "./console.ts";
import { metricsText } from "./metrics.ts";
import { mapRoute, peerRoutes } from "./peers.ts";
import { loadBalancing } from "./provider/index.ts";
import { queryRoutes } from "./queries.ts";
import { PREFIX, addRoute } from "./routes.ts";
import { requestComponents } from "./schemas.ts";

export interface NlbApiOptions {
  readonly token: string;
  /** The host's directory; absent = there is no console. */
  readonly directory?: string;
}

/** Counts move without anything changing. */
const STATUS_EVERY_MS = 1_000;

/**
 * The API of one load balancing host: HTTP and JSON on its Unix socket and, for the other hosts, behind TLS. A host
 * answers for itself and reports what it hears of the others. It passes on what is for another host.
 */
export async function createNlbApi(facade: NlbFacade, options: NlbApiOptions): Promise<ApiServer> {
  const token = (): string => options.token;
  const sessions = new ConsoleSessions(token);
  const server = createHttpServer({
    token,
    sessions,
    isOpen: (url) => url === `${PREFIX}${JOIN_PATH}`,
    components: [...requestComponents, ...answerComponents, SessionSchema],
    title: "Muster NLB API",
    description: "One host of a load balancing cluster.",
  });
  await server.register(
    async (routes) => {
      const api = routes as ApiServer;
      for (const one of [...queryRoutes, ...changingRoutes, ...peerRoutes]) addRoute(api, facade, one);
      watchRoute(api, facade);
      mapRoute(api, facade);
    },
    { prefix: PREFIX },
  );
  const { directory } = options;
  if (directory !== undefined) await consoleRoutes(server, facade, { sessions, token, directory });
  await toolRoutes(server, { namespaces: async () => [loadBalancing], prefix: PREFIX });
  server.get(
    "/metrics",
    {
      schema: {
        operationId: "metrics",
        tags: ["cluster"],
        summary: "For Prometheus",
        produces: ["text/plain"],
        response: { 200: Type.String(), ...failures },
      },
    },
    async (_request, reply) => reply.type(METRICS_CONTENT_TYPE).send(metricsText(await facade.status())),
  );
  return server;
}

function watchRoute(server: ApiServer, facade: NlbFacade): void {
  server.get(
    "/watch",
    {
      schema: {
        operationId: "watch",
        tags: ["cluster"],
        summary: "The status whenever it changes, and events, as server-sent events",
        response: failures,
      },
    },
    async (_request, reply) => {
      reply.hijack();
      openEventStream(reply.raw, (stream) => {
        let number = 0;
        const send = (): void =>
          void facade.status().then(
            (status) => stream.send(String(++number), "status", status),
            () => undefined,
          );
        const ends = [facade.onChange(send), facade.onEvent((event) => stream.send(String(++number), "event", event))];
        const timer = setInterval(send, STATUS_EVERY_MS);
        send();
        return () => {
          clearInterval(timer);
          for (const end of ends) end();
        };
      });
    },
  );
}
