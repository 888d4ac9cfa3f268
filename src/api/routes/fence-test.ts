import * as Type from "typebox";
import type { Static } from "typebox";
import { failures, mutable } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { choice, text } from "../../http/schemas.ts";
import { FENCE_OUTCOMES } from "../../model/fence-test.ts";
import type { FenceTest } from "../../model/fence-test.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import type { Same } from "../schemas/common.ts";

const FenceTestSchema = Type.Object({
  name: Type.String(),
  driver: Type.String(),
  isProven: Type.Boolean({ description: "Every write of a fenced node was refused." }),
  trials: Type.Array(
    Type.Object({
      fenced: text("The node that had the disk, and then tried to write."),
      by: text("The node that took the disk from it."),
      outcome: choice(FENCE_OUTCOMES),
      detail: Type.String(),
    }),
  ),
  summary: Type.String(),
});

true satisfies Same<FenceTest, Static<typeof FenceTestSchema>>;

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
        response: { 200: FenceTestSchema, ...failures },
      },
    },
    async ({ params, query }) => mutable(await facade.testFence(params.resource, query.dryRun === "true")),
  );
}
