import type { TLSSocket } from "node:tls";
import * as Type from "typebox";
import { describeKeys } from "../../core/index.ts";
import { failures, mutable } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { MusterError } from "../../model/errors.ts";
import { KEY_PHASES } from "../../model/keys.ts";
import { markAuthenticated } from "../../platform/connection-limits.ts";
import { fingerprintOfPublicKey } from "../../platform/key-ring.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { beforeReading } from "./answers.ts";

const KeysSchema = Type.Object({
  rotation: Type.Number({ description: "The number of the newest rotation; 0 = there has been none." }),
  phase: Type.String({ enum: [...KEY_PHASES] }),
  waitingFor: Type.Array(Type.String(), { description: "Members that have not completed the phase." }),
  behind: Type.Array(Type.String(), { description: "Nodes that are down. They fetch the new keys when they start." }),
});

export function keyRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/cluster/keys",
    {
      schema: {
        operationId: "clusterKeys",
        tags: ["cluster"],
        summary: "Progress of the key rotation",
        response: { 200: KeysSchema, ...failures },
      },
    },
    async () => {
      await beforeReading(facade, {});
      return mutable(describeKeys(facade.state()));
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
