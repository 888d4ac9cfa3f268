import * as Type from "typebox";
import { describeNode } from "../../core/index.ts";
import { invalid } from "../../model/errors.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { NameSchema } from "../schemas/common.ts";

/** Faults on purpose: who has never seen a failover does not know whether there will be one. */
export function crashRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/nodes/:node/crash",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "nodeCrash",
        tags: ["node"],
        summary: "Kill the Cluster Service of a node, to test failover",
        params: Type.Object({ node: NameSchema }),
        response: { 200: Type.Object({ node: Type.String() }), ...failures },
      },
    },
    async (request) => {
      const { name } = describeNode(facade.state(), request.params.node);
      await server.audit.recordNow(request, `crash test of node ${name}`);
      if ((await facade.rpc.ask(name, "crash")) === null) throw invalid("node", `${name} does not answer`);
      return { node: name };
    },
  );
}
