import * as Type from "typebox";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { NameSchema, responses } from "../schemas/common.ts";

/** The route that tests the delivery of an alert. */
export function alertRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/alerts/:alert/test",
    {
      schema: {
        operationId: "alertTest",
        tags: ["alert"],
        summary: "Send a test alert from every node",
        params: Type.Object({ alert: NameSchema }),
        response: responses("alertTrials"),
      },
    },
    ({ params }) => facade.alerts.test(params.alert),
  );
}
