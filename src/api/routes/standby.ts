import * as Type from "typebox";
import { MusterError } from "../../model/errors.ts";
import { limits } from "../../model/limits.ts";
import { checkGreeting } from "../../model/standby/shapes.ts";
import { failures } from "../../platform/http/answers.ts";
import { Attempts } from "../../platform/http/attempts.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { refreshSite } from "../procedures/standby/refresh.ts";
import { answerCall, isSecretOfPairing } from "../standby/answers.ts";
import { CALL_KINDS, COMMAND_MS } from "../standby/link.ts";

const Short = Type.String({ minLength: 1, maxLength: 256 });
const AnyObject = Type.Object({}, { additionalProperties: true });

/** The routes that the other site and the background task of a pairing use. */
export function standbyRoutes(server: ApiServer, facade: ServiceFacade): void {
  const attempts = new Attempts();
  server.post(
    "/standby-link",
    {
      bodyLimit: limits.procedureRequest.max,
      // Its changes are events of the pairing, and a greeting every few seconds is no entry of the audit log.
      config: { isQuery: true },
      schema: {
        operationId: "standbyLink",
        security: [],
        tags: ["standby"],
        summary: "A call of the paired site, with the secret of the pairing",
        body: Type.Object({
          secret: Short,
          kind: Type.Enum(CALL_KINDS),
          greeting: AnyObject,
          attempt: Type.Optional(Type.Integer({ minimum: 0 })),
          newSecret: Type.Optional(Short),
        }),
        response: { 200: AnyObject, ...failures },
      },
    },
    async ({ body, socket }) => {
      if (!isSecretOfPairing(facade, body.secret)) {
        attempts.failed(socket.remoteAddress ?? "", performance.now());
        throw new MusterError("MUSTER_NOT_PAIRED");
      }
      // A node that is behind could deny a promotion.
      await facade.read(COMMAND_MS);
      return answerCall(facade, body, checkGreeting(body.greeting));
    },
  );

  server.post(
    "/standby-refreshes",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "standbyRefresh",
        tags: ["standby"],
        summary: "Restore the newest backups at a standby, or complete its takeover. The cluster calls it by itself",
        response: { 200: AnyObject, ...failures },
      },
    },
    async (request) => {
      request.asked = "reported";
      await refreshSite(facade, request);
      return {};
    },
  );
}
