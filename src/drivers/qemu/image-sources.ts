import { get as httpGet } from "node:http";
import type { IncomingMessage } from "node:http";
import { get as httpsGet } from "node:https";
import { PassThrough } from "node:stream";
import type { Readable } from "node:stream";
import { isUrl } from "../../model/vms/images.ts";
import type { ImageUpload } from "../../model/vms/images.ts";
import { authorities } from "../../platform/authorities.ts";
import { hangSignal } from "../../platform/clock.ts";

/** Where the bytes of a new image come from. Every function throws an Error that is a clause. */

interface Incoming {
  /** The content of the image. It fails if it is cut off. */
  readonly body: Readable;
  /** The size of the image; null = the server does not report it. */
  readonly sizeBytes: number | null;
}

const ANSWER_MS = 20_000;
const REDIRECTS_MAX = 10;

/** Follows redirects, as mirrors need. Errors name only the host, because the rest of a URL can be a secret. */
export async function download(address: string, signal: AbortSignal, redirects = 0): Promise<Incoming> {
  const url = new URL(address);
  const body = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { agent: false, signal, timeout: ANSWER_MS, headers: { "user-agent": "muster" } };
    const request =
      url.protocol === "https:" ? httpsGet(url, { ...options, ca: authorities() }) : httpGet(url, options);
    request.on("response", (response) => (request.setTimeout(0), resolve(response)));
    request.on("timeout", () => request.destroy(new Error("it does not answer")));
    request.on("error", ({ message, code }: NodeJS.ErrnoException) =>
      reject(new Error(`nothing can be downloaded from ${url.host}: ${message || code}`)),
    );
  });
  const { statusCode = 0, headers } = body;
  if (statusCode === 200) return { body, sizeBytes: Number(headers["content-length"]) || null };
  body.destroy();
  const next = statusCode < 400 && headers.location !== undefined ? URL.parse(headers.location, address) : null;
  if (next !== null && isUrl(next.href) && redirects < REDIRECTS_MAX) return download(next.href, signal, redirects + 1);
  throw new Error(`${url.host} answers with the status ${statusCode}`);
}

/** As the order "sizeOfDownload". Some servers refuse HEAD, so the download is begun. */
export async function sizeOfDownload(url: string): Promise<number | null> {
  const { body, sizeBytes } = await download(url, hangSignal(2 * ANSWER_MS));
  body.destroy();
  return sizeBytes;
}

/** The uploads that this node waits for. */
const uploads = new Map<string, { readonly body: PassThrough; missingBytes: number }>();

/** Opens an upload, which accepts parts until its body is complete or destroyed. */
export function openUpload({ id, sizeBytes }: ImageUpload): Incoming {
  const body = new PassThrough().on("close", () => uploads.delete(id));
  uploads.set(id, { body, missingBytes: sizeBytes });
  return { body, sizeBytes };
}

export function isUploadOpen(id: string): boolean {
  return uploads.has(id);
}

/** Waits until the part has been taken. @returns false if the upload has failed, or has no space for the part */
export function addToUpload(id: string, part: Buffer): Promise<boolean> {
  const upload = uploads.get(id);
  return new Promise((resolve) => {
    if (upload === undefined || part.length > upload.missingBytes || part.length === 0) return resolve(false);
    const { body } = upload;
    const onClose = (): void => resolve(body.readableEnded);
    body.once("close", onClose).write(part, (error) => (body.off("close", onClose), resolve(!error)));
    if ((upload.missingBytes -= part.length) === 0) body.end();
  });
}
