import * as Type from "typebox";
import { CHANGE_KINDS, CHANGE_OBJECTS } from "../../model/changes.ts";
import type { ChangeFilter, ChangeKind, ChangeObject } from "../../model/changes.ts";
import { failures } from "../../platform/http/answers.ts";
import { openEventStream } from "../../platform/http/event-stream.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { ChangeStream } from "../change-stream.ts";

const Several = (args: readonly string[], description: string) =>
  Type.Optional(Type.String({ pattern: `^(${args.join("|")})(,(${args.join("|")}))*$`, maxLength: 200, description }));
/** The position of an entry in the log. */
export const PLACE = "^[0-9]{1,16}\\.[0-9]{1,16}$";

/** Notifications (Windows: notification ports): what changed, for programs. */
export function changeRoutes(server: ApiServer, facade: ServiceFacade): void {
  let stream: ChangeStream | null = null;
  server.get(
    "/changes",
    {
      schema: {
        operationId: "changeStream",
        tags: ["change"],
        summary: "Changes of objects as they happen (server-sent events); resumes after Last-Event-ID, on any node",
        querystring: Type.Object({
          objects: Several(CHANGE_OBJECTS, `Only changes of these, comma-separated: ${CHANGE_OBJECTS.join(", ")}.`),
          what: Several(CHANGE_KINDS, `Only these kinds, comma-separated: ${CHANGE_KINDS.join(", ")}.`),
          name: Type.Optional(Type.String({ maxLength: 64, description: "Only changes of objects with this name." })),
          after: Type.Optional(
            Type.String({ pattern: PLACE, description: "Only changes after the one with this id." }),
          ),
        }),
        response: failures,
      },
    },
    async ({ query, headers }, reply) => {
      const header = headers["last-event-id"];
      const resumed = typeof header === "string" && new RegExp(PLACE).test(header) ? header : undefined;
      const filter: ChangeFilter = {
        objects: query.objects?.split(",") as ChangeObject[] | undefined,
        what: query.what?.split(",") as ChangeKind[] | undefined,
        name: query.name,
      };
      stream ??= new ChangeStream(facade.changes);
      const changes = stream;
      reply.hijack();
      openEventStream(reply.raw, (reader) => changes.add(reader, filter, query.after ?? resumed));
    },
  );
}
