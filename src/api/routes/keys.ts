import type { TLSSocket } from "node:tls";
import { describeKeys } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import { markAuthenticated } from "../../platform/connection-limits.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { fingerprintOfPublicKey } from "../../platform/key-ring.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { responses } from "../schemas/common.ts";
import { beforeReading } from "./answers.ts";

export function keyRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/cluster/keys",
    {
      schema: {
        operationId: "clusterKeys",
        tags: ["cluster"],
        summary: "Progress of the key rotation",
        response: responses("keys"),
      },
    },
    async () => {
      await beforeReading(facade, {});
      return describeKeys(facade.state());
    },
  );

  // For other nodes only. No token counts here, not even root's: a removed node has that.
  server.get("/shared-keys", { schema: { hide: true } }, async ({ socket }) => {
    const shown = (socket as Partial<TLSSocket>).getPeerX509Certificate?.();
    if (shown === undefined || facade.keyKeeper === null) throw new MusterError("MUSTER_UNAUTHORIZED");
    const offer = await facade.keyKeeper.offerTo(fingerprintOfPublicKey(shown.publicKey));
    if (offer.current !== null || offer.next !== null) markAuthenticated(socket);
    return offer;
  });
}
