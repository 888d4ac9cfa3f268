import type { ServerResponse } from "node:http";

const KEEP_ALIVE_MS = 15_000;
/** Bytes that may wait for a slow reader; beyond, it is cut off and may come again. */
const WAITING_BYTES_MAX = 1024 * 1024;

/** A stream outlives the moment at which it was allowed. */
const CHECK_MS = 2_000;
const allowed = new WeakMap<ServerResponse, () => boolean>();

/** @param isAllowed checked periodically; false closes the stream */
export function allowWhile(response: ServerResponse, isAllowed: () => boolean): void {
  allowed.set(response, isAllowed);
}

/** Whether the caller of a stream still has the rights with which it began. */
export function isAllowedNow(response: ServerResponse): boolean {
  return allowed.get(response)?.() ?? true;
}

/** One reader of server-sent events. */
export interface EventStream {
  send(id: string, event: string, data: unknown): void;
  /** Events that were made by `eventText`. */
  write(text: string): void;
}

export function eventText(id: string, event: string, data: unknown): string {
  return `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
}

/** Opens a stream. `follow` starts its source and returns the cleanup to run when the reader disconnects. */
export function openEventStream(response: ServerResponse, follow: (stream: EventStream) => () => void): void {
  response.writeHead(200, {
    "content-type": "text/event-stream",
    "cache-control": "no-store",
    "x-accel-buffering": "no",
  });
  response.write(": muster\n\n");
  const write = (text: string): void => {
    if (response.destroyed) return;
    if (response.writableLength > WAITING_BYTES_MAX) response.destroy();
    else response.write(text);
  };
  const stop = follow({ write, send: (id, event, data) => write(eventText(id, event, data)) });
  const keepAlive = setInterval(() => response.write(": \n\n"), KEEP_ALIVE_MS);
  const isAllowed = allowed.get(response);
  const check = isAllowed && setInterval(() => isAllowed() || response.destroy(), CHECK_MS);
  response.on("close", () => {
    stop();
    clearInterval(check);
    clearInterval(keepAlive);
  });
}
