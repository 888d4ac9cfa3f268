import { Readable } from "node:stream";
import * as Type from "typebox";
import { MusterError } from "../../model/errors.ts";
import { LINES_TYPE } from "../../model/lines.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { NameSchema } from "../schemas/common.ts";
import { isHere, linesOfNode } from "../support/nodes.ts";

/** Each collector is a process with its own memory. */
const COLLECTORS_MAX = 2;
const LIMIT_MS = 120_000;

const Flag = (description: string) => Type.Optional(choice(["true", "false"], description));
const Query = Type.Object({
  sinceMs: Type.Optional(Type.String({ pattern: "^[0-9]{1,15}$", description: "Logs from this wall time on." })),
  roleOutput: Flag("Also the output of the programs of roles, which may hold their secrets."),
  dryRun: Flag("Only list the parts."),
  direct: Flag("Fail instead of passing the request on to another node."),
});

/** Routes for `muster support-bundle`, which need no quorum. */
export function supportRoutes(server: ApiServer, facade: ServiceFacade): void {
  let collectors = 0;
  server.get(
    "/nodes/:node/support-parts",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "nodeSupportParts",
        tags: ["node"],
        summary:
          "Logs, state and versions of a node, without secrets: a line of JSON for each part, then an empty line",
        params: Type.Object({ node: NameSchema }),
        querystring: Query,
        response: failures,
      },
    },
    async ({ params: { node }, query }, reply) => {
      const closed = new AbortController();
      reply.raw.once("close", () => closed.abort());
      if (isHere(facade, node)) {
        if (collectors >= COLLECTORS_MAX)
          throw new MusterError("MUSTER_BUSY", { what: "The list of running support bundles", limit: COLLECTORS_MAX });
        collectors++;
        closed.signal.addEventListener("abort", () => collectors--);
      } else if (query.direct === "true") throw new MusterError("MUSTER_NODE_NOT_FOUND", { name: node });
      const request = {
        sinceMs: Number(query.sinceMs ?? 0),
        roleOutput: query.roleOutput === "true",
        dryRun: query.dryRun === "true",
      };
      const lines = linesOfNode(facade, node, request, AbortSignal.any([closed.signal, AbortSignal.timeout(LIMIT_MS)]));
      // Until the first line, a failure can still be an error response.
      const first = await lines.next();
      const body = Readable.from(lines, { objectMode: false });
      if (first.done !== true) body.unshift(first.value);
      return reply.type(LINES_TYPE).send(body as never);
    },
  );
}
