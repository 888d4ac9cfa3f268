import * as Type from "typebox";
import { invalid } from "../../model/errors.ts";
import { UPLOAD_ID, UPLOAD_PART_BYTES, UPLOAD_TYPE } from "../../model/vms/images.ts";
import { pollUntil } from "../../platform/clock.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";

/** The procedure may first have to create a volume. */
const OPEN_WAIT = { everyMs: 50, limitMs: 600_000 };

/** Takes the file of a running `image add`. It needs a context of its own, for the type of its body. */
export async function imageUploadRoutes(server: ApiServer): Promise<void> {
  server.addContentTypeParser(UPLOAD_TYPE, { parseAs: "buffer" }, (_request, body, done) => done(null, body));
  server.put(
    "/image-uploads/:id",
    {
      bodyLimit: UPLOAD_PART_BYTES,
      schema: {
        operationId: "imageUploadPart",
        tags: ["image"],
        summary: `The next part (${UPLOAD_TYPE}, up to 4 MiB) of the upload that a running POST /images waits for`,
        params: Type.Object({ id: Type.String({ pattern: UPLOAD_ID }) }),
        response: { 200: Type.Object({}), ...failures },
      },
    },
    async (request) => {
      const { body, params, socket } = request;
      // The procedure is audited.
      request.asked = "reported";
      if (!Buffer.isBuffer(body)) throw invalid("content-type", `${UPLOAD_TYPE} is required`);
      const { addToUpload, isUploadOpen } = await import("../../drivers/qemu/image-sources.ts");
      await pollUntil(() => isUploadOpen(params.id) || socket.destroyed, OPEN_WAIT);
      if (await addToUpload(params.id, body)) return {};
      throw invalid("id", "no upload waits for this part");
    },
  );
}
