import { UPLOAD_PART_BYTES } from "../model/vms/images.ts";
import type { ImageUpload } from "../model/vms/images.ts";

/** How the command line and the console send a file to `image add`. */

export interface Uploader<Outcome> {
  readonly sizeBytes: number;
  /** Runs the procedure, which finishes when it has the whole file. */
  add(upload: ImageUpload): Promise<Outcome>;
  /** Sends these bytes of the file with PUT. @param path below /v1 */
  send(path: string, range: { readonly start: number; readonly end: number }, signal: AbortSignal): Promise<unknown>;
}

/** A part that the node refuses is only a consequence. The procedure has this long to report the cause. */
const CAUSE_MS = 10_000;

/** @throws the failure of the procedure, or else that of a part */
export async function uploadImage<Outcome>({ sizeBytes, add, send }: Uploader<Outcome>): Promise<Outcome> {
  const id = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  const over = new AbortController();
  const { promise: failed, reject } = Promise.withResolvers<never>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const sendAll = async (): Promise<void> => {
    for (let start = 0; start < sizeBytes; start += UPLOAD_PART_BYTES)
      await send(`/image-uploads/${id}`, { start, end: Math.min(sizeBytes, start + UPLOAD_PART_BYTES) }, over.signal);
  };
  const added = add({ id, sizeBytes });
  sendAll().catch((error: unknown) => over.signal.aborted || (timer = setTimeout(() => reject(error), CAUSE_MS)));
  try {
    return await Promise.race([added, failed]);
  } finally {
    clearTimeout(timer);
    over.abort();
  }
}
