import * as Type from "typebox";
import { directoryText } from "../../model/procedures/domain.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { checkRoleName } from "../../service/domain/joining.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";

const line = (description: string) => Type.Unsafe<string>(directoryText(description).schema);

/** The check that precedes the creation of a file server. Joining and leaving are procedures. */
export function domainRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/domain/check-name",
    {
      config: { needs: "Full", isQuery: true },
      schema: {
        operationId: "domainCheckName",
        tags: ["domain"],
        summary: "Whether a role with this name could join the domain",
        body: Type.Object({
          name: line("The server's name."),
          addresses: Type.Array(line("An address of the role.")),
          ou: Type.Optional(line("The distinguished name of the container for a new computer object.")),
        }),
        response: responses("domainOutcome"),
      },
    },
    ({ body }) => checkRoleName(facade, body),
  );
}
