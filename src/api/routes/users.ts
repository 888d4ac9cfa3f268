import * as Type from "typebox";
import type { ApiServer } from "../../http/http-server.ts";
import { hashOfToken, newUserToken } from "../../security/user-token.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { NameSchema, responses } from "../schemas/common.ts";
import { UserTokenWishSchema } from "../schemas/users.ts";
import { change } from "./answers.ts";

const VALID_MS = 90 * 24 * 3_600_000;

/** Tokens of users: only who asked for one ever sees it. */
export function userRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/users/:user/token",
    {
      schema: {
        operationId: "userToken",
        tags: ["user"],
        summary: "Create a token for a user, and revoke the previous one",
        params: Type.Object({ user: NameSchema }),
        body: UserTokenWishSchema,
        response: responses("token"),
      },
    },
    async (request) => {
      const { params, body } = request;
      const token = newUserToken();
      const untilWallMs = Date.now() + (body.validMs ?? VALID_MS);
      await change(
        facade,
        request,
        { verb: "user.token", user: params.user, hash: hashOfToken(token), untilWallMs },
        {},
      );
      return { token, expiresAtWallMs: untilWallMs };
    },
  );
}
