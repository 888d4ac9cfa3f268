import * as Type from "typebox";
import { invalid } from "../../model/errors.ts";
import type { DatabaseOperation } from "../../model/inputs.ts";
import { LINES_TYPE } from "../../model/lines.ts";
import { failures } from "../../platform/http/answers.ts";
import { toMusterError } from "../../platform/http/http-server.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { exchangeLines } from "../../platform/http/line-exchange.ts";
import { checkPart } from "../../platform/http/validation.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { ChangeQuerySchema } from "../schemas/common.ts";
import { change } from "./answers.ts";

const BATCH_SCHEMA = { $ref: "DatabaseBatch#" };

/** Batches for programs that write all the time: a request for each costs a node more than the update in it. */
export async function batchRoutes(server: ApiServer, facade: ServiceFacade): Promise<void> {
  server.removeAllContentTypeParsers();
  server.addContentTypeParser(LINES_TYPE, (_request, _body, done) => done(null));
  server.addContentTypeParser("*", (_request, _body, done) =>
    done(invalid("content-type", `${LINES_TYPE} is required`)),
  );
  server.post(
    "/database/batches",
    {
      config: { hasOwnKeys: true },
      schema: {
        operationId: "databaseBatches",
        tags: ["database"],
        summary: `Many batches (${LINES_TYPE}): each line is a body of /database/batch, and is answered by a line`,
        querystring: ChangeQuerySchema,
        response: { 200: Type.String(), ...failures },
      },
    },
    (request, reply) => {
      reply.hijack();
      request.asked = "reported";
      exchangeLines(request.raw, reply.raw, async (line) => {
        try {
          const { operations } = checkPart<{ operations: DatabaseOperation[] }>(request, BATCH_SCHEMA, parse(line));
          const done = await change(facade, request, { verb: "database.batch", operations }, request.query);
          server.audit.onBatch(request, null);
          return done;
        } catch (error) {
          server.audit.onBatch(request, toMusterError(error).message);
          throw error;
        }
      });
    },
  );
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    throw invalid("body", "each line must be JSON");
  }
}
