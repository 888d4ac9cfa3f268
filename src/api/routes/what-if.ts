import { failures, mutable } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { ref } from "../../http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { isAdministrator, runnerOf } from "../callers.ts";
import { HypothesesSchema, PlanSchema } from "../schemas/explanations.ts";

/** Commands with many properties. */
const BODY_BYTES_MAX = 1024 * 1024;

export function whatIfRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/what-if",
    {
      bodyLimit: BODY_BYTES_MAX,
      config: { needs: "Read" },
      schema: {
        operationId: "whatIf",
        tags: ["cluster"],
        summary: "What would happen",
        body: HypothesesSchema,
        response: { 200: ref(PlanSchema), ...failures },
      },
    },
    async (request) => mutable(await facade.whatIf(request.body.steps, runnerOf(request), isAdministrator(request))),
  );
}
