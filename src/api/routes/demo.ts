import * as Type from "typebox";
import { DEMO_ACTIONS, demoRefusal } from "../../model/demo.ts";
import type { DemoRequest, DemoStatus } from "../../model/demo.ts";
import { invalid } from "../../model/errors.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import { NameSchema } from "../schemas/common.ts";

/** The connection to the process that started this node as a part of a demo. */
export interface DemoLauncher {
  /** null = the launcher has not reported yet. */
  status(): DemoStatus | null;
  ask(request: DemoRequest): void;
}

/** For the console's Overview. Only the nodes of a demo have these routes, and they work without a quorum. */
export function demoRoutes(server: ApiServer, launcher: DemoLauncher): void {
  const status = (): DemoStatus => launcher.status() ?? { nodes: [], url: null, lastOutage: null };
  server.get("/demo", { schema: { hide: true } }, async () => status());
  const params = Type.Object({ node: NameSchema, action: choice(DEMO_ACTIONS, "What is done to the node.") });
  server.post(
    "/demo/nodes/:node/:action",
    { config: { needs: "Full" }, schema: { hide: true, params } },
    async (request, reply) => {
      const refusal = demoRefusal(status(), request.params);
      if (refusal !== null) throw invalid("node", refusal);
      // The node that answers may be the one to crash.
      reply.raw.once("close", () => launcher.ask(request.params));
      return {};
    },
  );
}
