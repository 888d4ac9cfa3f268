import * as Type from "typebox";
import { describeNode, describeNodes, describeReadiness } from "../../core/index.ts";
import { NODES_MAX } from "../../model/identifiers.ts";
import type { ReadinessView } from "../../model/roles/readiness.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { NameSchema, responses } from "../schemas/common.ts";

const CHECK_LIMIT_MS = 30_000;
const READ_LIMIT_MS = 5_000;

/** The readiness of all nodes, each with the age that it reports itself. */
export function readinessAnswer(facade: ServiceFacade): Promise<ReadinessView[]> {
  return Promise.all(
    describeReadiness(facade.state()).map(async (view) => ({
      ...view,
      ageMs: (await facade.rpc.ask(view.node, "information"))?.readinessAgeMs ?? null,
    })),
  );
}

/** A check runs programs, such as OCF agents, so a reader may see its results but not start one. */
export function readinessRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/readiness/check",
    {
      schema: {
        operationId: "readinessCheck",
        tags: ["readiness"],
        summary: "Have nodes check now whether they could start each role",
        body: Type.Object(
          { nodes: Type.Optional(Type.Array(NameSchema, { maxItems: NODES_MAX, description: "Default: all." })) },
          { additionalProperties: false },
        ),
        response: responses("readiness list"),
      },
    },
    async (request) => {
      request.asked = "reported";
      const named = (request.body.nodes ?? []).map((name) => describeNode(facade.state(), name));
      const names = (named.length > 0 ? named : describeNodes(facade.state())).map(({ name }) => name);
      await facade.checkReadiness(names, CHECK_LIMIT_MS);
      await facade.read(READ_LIMIT_MS);
      return (await readinessAnswer(facade)).filter(({ node }) => names.includes(node));
    },
  );
}
