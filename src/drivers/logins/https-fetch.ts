import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import type { CustomFetch } from "openid-client";
import { authoritiesFor } from "../../platform/authorities.ts";

const BYTES_MAX = 1024 ** 2;

/** Node's own `fetch` takes no certificate authority, and does not limit an answer. This follows no redirect. */
export function fetchTrusting(authority: string | undefined): CustomFetch {
  return async (url, { method, headers, body, signal }) => {
    const call = request(url, { method, headers, signal, agent: false, ca: authoritiesFor(authority) });
    call.on("error", () => undefined).end(body === undefined || body === null ? undefined : String(body));
    const [response] = (await once(call, "response")) as [IncomingMessage];
    const parts: Buffer[] = [];
    let bytes = 0;
    for await (const part of response as AsyncIterable<Buffer>) {
      if ((bytes += part.length) > BYTES_MAX) throw new Error(`its answer has more than ${BYTES_MAX} bytes`);
      parts.push(part);
    }
    return new Response(bytes === 0 ? null : Buffer.concat(parts), {
      status: response.statusCode,
      headers: Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]),
    });
  };
}
