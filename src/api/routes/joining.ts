import { MusterError } from "../../model/errors.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";
import { JoinRequestSchema, ReadySchema } from "../schemas/joining.ts";

/** Routes for a joining machine. It has no API token yet, and presents the join token instead. */
export const JOIN_PATH = "/v1/join";
export const READY_PATH = "/v1/ready";

export function joiningRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/ready",
    {
      schema: {
        operationId: "nodeReady",
        security: [],
        tags: ["node"],
        summary: "Whether this node is in an active view; needs no token",
        response: { 200: ReadySchema, ...failures },
      },
    },
    async () => {
      const { status } = facade;
      if (status.phase !== "active")
        throw new MusterError("MUSTER_NO_QUORUM", {
          reason: `${facade.nodeName} is ${status.phase}: ${status.reason}`,
        });
      return { node: facade.nodeName, epoch: status.epoch };
    },
  );

  server.post(
    "/join",
    {
      schema: {
        operationId: "nodeJoin",
        security: [],
        tags: ["node"],
        summary: "Become a node, with a join token",
        body: JoinRequestSchema,
        response: responses("join"),
      },
    },
    async (request) => await facade.joining.admit(request.body),
  );
}
