import * as Type from "typebox";
import { databaseKeys, databaseValue, keyPrefixOfRole } from "../../core/index.ts";
import { DATABASE_VALUE_SCHEMA } from "../../model/commands/cluster.ts";
import { MusterError } from "../../model/errors.ts";
import type { DatabaseValue } from "../../model/objects.ts";
import { failures } from "../../platform/http/answers.ts";
import { openEventStream } from "../../platform/http/event-stream.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { checkKeys } from "../role-callers.ts";
import { ReadQuerySchema } from "../schemas/common.ts";
import { beforeReading } from "./answers.ts";

const ListQuery = Type.Object({
  prefix: Type.Optional(Type.String({ maxLength: 256 })),
  ...ReadQuerySchema.properties,
});

/** The free part of the Cluster Database (Windows: registry API). */
export function databaseRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/database",
    {
      config: { hasOwnKeys: true },
      schema: {
        operationId: "databaseList",
        tags: ["database"],
        summary: "Keys",
        querystring: ListQuery,
        response: { 200: Type.Array(Type.String()), ...failures },
      },
    },
    async (request) => {
      checkKeys(request, [request.query.prefix ?? ""], "Read");
      await beforeReading(facade, request.query);
      return databaseKeys(facade.state(), request.query.prefix ?? "");
    },
  );

  server.get(
    "/database/prefix",
    {
      config: { hasOwnKeys: true },
      schema: {
        operationId: "databasePrefix",
        tags: ["database"],
        summary: "How the keys of a resource's role begin",
        querystring: Type.Object({ resource: Type.Optional(Type.String({ maxLength: 256 })) }),
        response: { 200: Type.Object({ prefix: Type.String() }), ...failures },
      },
    },
    async ({ caller, query }) => ({
      prefix: caller?.keyPrefix ?? keyPrefixOfRole(facade.state(), query.resource ?? ""),
    }),
  );

  server.get(
    "/database/value/*",
    {
      config: { hasOwnKeys: true },
      schema: {
        operationId: "databaseGet",
        tags: ["database"],
        summary: "One value; the rest of the path is the key",
        params: Type.Object({ "*": Type.String({ maxLength: 256 }) }),
        querystring: ReadQuerySchema,
        response: { 200: Type.Unsafe<DatabaseValue>(DATABASE_VALUE_SCHEMA), ...failures },
      },
    },
    async (request) => {
      const key = request.params["*"];
      checkKeys(request, [key], "Read");
      await beforeReading(facade, request.query);
      const value = databaseValue(facade.state(), key);
      if (value === undefined) throw new MusterError("MUSTER_KEY_NOT_FOUND", { key });
      return value;
    },
  );

  changeRoute(server, facade);
}

function changeRoute(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/database/changes",
    {
      config: { hasOwnKeys: true },
      schema: {
        operationId: "databaseChanges",
        tags: ["database"],
        summary: "Changes of keys as they happen (server-sent events); 'readAgain' = some may have been missed",
        querystring: Type.Object({ prefix: Type.Optional(Type.String({ maxLength: 256 })) }),
      },
    },
    async (request, reply) => {
      const prefix = request.query.prefix ?? "";
      checkKeys(request, [prefix], "Read");
      reply.hijack();
      openEventStream(reply.raw, ({ send }) =>
        facade.onDatabaseChange((change) => {
          const keys = change.keys.filter(({ key }) => key.startsWith(prefix));
          const id = `${change.at.epoch}.${change.at.index}`;
          if (keys.length > 0 || change.readAgain)
            send(id, change.readAgain ? "readAgain" : "changed", { at: id, keys, readAgain: change.readAgain });
        }),
      );
    },
  );
}
