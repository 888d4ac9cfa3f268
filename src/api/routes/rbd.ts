import * as Type from "typebox";
import { IMAGE_BYTES } from "../../model/storage/rbd.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { text } from "../../platform/http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { createImage, inspectImage } from "../devices.ts";
import { responses } from "../schemas/common.ts";

const IMAGE = {
  id: text("rbd:POOL/IMAGE"),
  settings: Type.Record(Type.String(), Type.String(), { description: "user, conf and timeout." }),
};

/** Ceph images that are not cluster disks yet. */
export function rbdRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/rbd-images",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "diskCreateImage",
        tags: ["disk"],
        summary: "Create a Ceph RBD image, on the first node that can",
        body: Type.Object({
          ...IMAGE,
          sizeBytes: Type.Integer({ minimum: IMAGE_BYTES.min, maximum: IMAGE_BYTES.max }),
          dryRun: Type.Optional(Type.Boolean()),
        }),
        response: { 200: Type.Object({ node: Type.String() }), ...failures },
      },
    },
    async ({ body }) => ({ node: await createImage(facade, body, body.sizeBytes, body.dryRun === true) }),
  );
  server.post(
    "/rbd-images/scan",
    {
      config: { needs: "Full", isQuery: true },
      schema: {
        operationId: "diskInspectImage",
        tags: ["disk"],
        summary: "Whether each node can use a Ceph RBD image, and what is on it",
        body: Type.Object(IMAGE),
        response: responses("rbdImages"),
      },
    },
    ({ body }) => inspectImage(facade, body),
  );
}
