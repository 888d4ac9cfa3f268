import * as Type from "typebox";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";
import { fixUnitsOnNodes } from "../units.ts";

const UNITS_MAX = 16;
const NAME_LENGTH_MAX = 255;

/** Which services a machine starts by itself, only the machine can change. */
export function unitRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/units/fix",
    {
      schema: {
        operationId: "unitFix",
        tags: ["node"],
        summary: "Stop and disable the services of roles that systemd would run outside the cluster",
        body: Type.Object(
          {
            units: Type.Optional(
              Type.Array(Type.String({ maxLength: NAME_LENGTH_MAX }), {
                maxItems: UNITS_MAX,
                description: "Services that are to be part of a role, beside those that are.",
              }),
            ),
            dryRun: Type.Optional(Type.Boolean({ description: "Only list the commands that would be run." })),
          },
          { additionalProperties: false },
        ),
        response: responses("unitFixes"),
      },
    },
    async (request) => {
      const { units = [], dryRun = false } = request.body;
      if (dryRun) request.asked = "reported";
      return fixUnitsOnNodes(facade, { units, dryRun });
    },
  );
}
