import * as Type from "typebox";
import type { ApiServer } from "../../http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";

/** `muster disk fence-test`. */
export function fenceTestRoute(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/disks/:resource/fence-test",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "diskFenceTest",
        tags: ["disk"],
        summary: "Test on an offline cluster disk whether the storage refuses the writes of a fenced node",
        params: Type.Object({ resource: Type.String() }),
        querystring: Type.Object({ dryRun: Type.Optional(Type.Union([Type.Literal("true"), Type.Literal("false")])) }),
        response: responses("fenceTest"),
      },
    },
    async ({ params, query }) => await facade.testFence(params.resource, query.dryRun === "true"),
  );
}
