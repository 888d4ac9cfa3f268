import * as Type from "typebox";
import { describeNodes } from "../../core/index.ts";
import type { ApiServer } from "../../http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";
import { fenceTestRoute } from "./fence-test.ts";
import { rbdRoutes } from "./rbd.ts";

/** These start programs and read devices on every node, so they are not for users who may only read. */
export function diskRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/devices/scan",
    {
      config: { needs: "Full", isQuery: true },
      schema: {
        operationId: "diskDiscover",
        tags: ["disk"],
        summary: "The block devices that each node sees, and what is on them",
        response: responses("devices"),
      },
    },
    async () => {
      const nodes = describeNodes(facade.state());
      return await Promise.all(
        nodes.map(async ({ name }) => ({ node: name, disks: await facade.rpc.ask(name, "disks") })),
      );
    },
  );
  fenceTestRoute(server, facade);
  server.post(
    "/disks/:resource/grow",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "diskGrow",
        tags: ["disk"],
        summary: "Grow the file system of a cluster disk that has become larger",
        params: Type.Object({ resource: Type.String() }),
        querystring: Type.Object({
          dryRun: Type.Optional(Type.Union([Type.Literal("true"), Type.Literal("false")])),
          sizeBytes: Type.Optional(
            Type.String({ pattern: "^[1-9][0-9]{0,14}$", description: "Enlarge a Ceph image to this size first." }),
          ),
        }),
        response: responses("grownDisk"),
      },
    },
    ({ params, query }) =>
      facade.growDisk(
        params.resource,
        query.dryRun === "true",
        query.sizeBytes === undefined ? undefined : Number(query.sizeBytes),
      ),
  );
  rbdRoutes(server, facade);
}
