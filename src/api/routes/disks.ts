import { describeDisks } from "../../core/index.ts";
import { availableDisks } from "../../model/storage/disk-choice.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { scanDevices } from "../devices.ts";
import { responses } from "../schemas/common.ts";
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
    () => scanDevices(facade),
  );
  server.post(
    "/devices/available",
    {
      config: { needs: "Full", isQuery: true },
      schema: {
        operationId: "diskListAvailable",
        tags: ["disk"],
        summary: "The shared disks that all nodes see, and that can become cluster disks without a loss of data",
        response: responses("availableDisks"),
      },
    },
    async () => availableDisks(await scanDevices(facade), describeDisks(facade.state())),
  );
  rbdRoutes(server, facade);
}
