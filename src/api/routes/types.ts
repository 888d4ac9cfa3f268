import { describeNodes } from "../../core/index.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";

/** Modules of users' resource types are files of the nodes, not of the cluster: each node reads its own. */
export function typeRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/resource-types/reload",
    {
      schema: {
        operationId: "typeReload",
        tags: ["type"],
        summary: "Load the modules of resource types again on every node that is up",
        response: responses("nodeTypes"),
      },
    },
    async () => {
      const nodes = describeNodes(facade.state()).filter(({ state }) => state !== "Down" && state !== "StateUnknown");
      const answers = await Promise.all(
        nodes.map(async ({ name }) => {
          const reply = await facade.rpc.call(name, "types");
          return reply.result ?? { node: name, types: [], problems: [{ file: "", problem: reply.problem }] };
        }),
      );
      return answers;
    },
  );
}
