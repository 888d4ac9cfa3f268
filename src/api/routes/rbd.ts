import * as Type from "typebox";
import { describeNodes } from "../../core/index.ts";
import { failures } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { text } from "../../http/schemas.ts";
import { invalid } from "../../model/errors.ts";
import { IMAGE_BYTES, rbdImageOf } from "../../model/rbd.ts";
import type { ImageAnswer, ImageName } from "../../model/rbd.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";

const IMAGE = {
  id: text("rbd:POOL/IMAGE"),
  settings: Type.Record(Type.String(), Type.String(), { description: "user, conf and timeout." }),
};
const SILENCE: ImageAnswer = { problem: "the Cluster Service does not answer", disk: null, warnings: [] };

/** Ceph images that are not cluster disks yet. */
export function rbdRoutes(server: ApiServer, facade: ServiceFacade): void {
  const nodeNames = (): string[] => describeNodes(facade.state()).map(({ name }) => name);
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
    async ({ body }) => {
      const { sizeBytes, dryRun = false } = body;
      const order = { ...checked(body), action: "create", sizeBytes, dryRun } as const;
      const ask = async (node: string, isDry: boolean) => ({
        node,
        ...((await facade.rpc.ask(node, "rbdImage", { ...order, dryRun: isDry })) ?? SILENCE),
      });
      const trials = await Promise.all(nodeNames().map((node) => ask(node, true)));
      const able = trials.find(({ problem }) => problem === null);
      const { node, problem } = able === undefined || dryRun ? (able ?? trials[0]!) : await ask(able.node, false);
      if (problem !== null) throw invalid("id", `on ${node}, ${problem}`);
      return { node };
    },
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
    async ({ body }) => {
      const order = { ...checked(body), action: "inspect" } as const;
      const ask = async (node: string) => ({ node, ...((await facade.rpc.ask(node, "rbdImage", order)) ?? SILENCE) });
      return await Promise.all(nodeNames().map(ask));
    },
  );
}

function checked({ id, settings }: ImageName): ImageName {
  try {
    rbdImageOf({ id, settings });
    return { id, settings };
  } catch (error) {
    throw invalid("id", (error as Error).message);
  }
}
