import * as Type from "typebox";
import { invalid } from "../../model/errors.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";

const word = Type.Optional(Type.String({ minLength: 1, maxLength: 4_096 }));
const filter = Type.Object({ client: word, user: word, share: word, file: word }, { additionalProperties: false });
const common = {
  tags: ["share"],
  params: Type.Object({ role: Type.String() }),
  response: responses("shareSessions"),
};

/** These start programs on the nodes and show the names of files, so they are not for users who may only read. */
export function shareSessionRoutes(server: ApiServer, facade: ServiceFacade): void {
  const summary = "The SMB clients of a file server, with their open files";
  server.get(
    "/file-servers/:role/sessions",
    { config: { needs: "Full" }, schema: { operationId: "shareSessions", summary, querystring: filter, ...common } },
    async ({ params, query }) => await facade.shareSessions(params.role, query, false),
  );
  server.post(
    "/file-servers/:role/sessions/close",
    {
      config: { needs: "Full" },
      schema: { operationId: "shareClose", summary: "Close the SMB sessions that match", body: filter, ...common },
    },
    async ({ params, body }) => {
      if (Object.keys(body).length === 0) throw invalid("client", "give a client, a user, a share or a file");
      return await facade.shareSessions(params.role, body, true);
    },
  );
}
