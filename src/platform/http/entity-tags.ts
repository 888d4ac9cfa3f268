import { hash } from "node:crypto";
import type { FastifyReply } from "fastify";

/**
 * Sets the `ETag` of an object. The tag is weak, because it leaves out `forMs`, the age of a state: with it, no two
 * answers would be equal.
 *
 * @returns true = the client has this version, and the status is 304
 */
export function isUnchanged(reply: FastifyReply, object: unknown): boolean {
  const text = JSON.stringify(object, (key, value: unknown) => (key === "forMs" ? undefined : value));
  const tag = `"${hash("sha256", text, "base64url").slice(0, 22)}"`;
  // A browser would otherwise show the ages of its stored copy.
  void reply.headers({ etag: `W/${tag}`, "cache-control": "no-store" });
  const known = reply.request.headers["if-none-match"] ?? "";
  if (known !== "*" && !known.includes(tag)) return false;
  void reply.status(304);
  return true;
}
