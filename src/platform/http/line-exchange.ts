import type { IncomingMessage, ServerResponse } from "node:http";
import { MusterError } from "../../model/errors.ts";
import { LINE_LENGTH_MAX, LINES_TYPE, lineTooLong } from "../../model/lines.ts";
import { isAllowedNow } from "./event-stream.ts";
import { toMusterError } from "./http-server.ts";

/**
 * One request that carries many: each line of its body is answered by a line of JSON, one after the other. An error is
 * a line like the body of any other error, and the exchange continues. It closes after a line that is too long, and
 * when the caller has lost its rights. Nothing more is read while lines or answers wait.
 */
export function exchangeLines(
  request: IncomingMessage,
  response: ServerResponse,
  answer: (line: string) => Promise<unknown>,
): void {
  let unread = "";
  let isBusy = false;
  const refuse = (error: MusterError): void => void response.end(`${errorLine(error)}\n`, () => request.destroy());
  const send = (line: string): void => {
    if (!response.write(`${line}\n`)) response.once("drain", () => setImmediate(next));
    // A line may be answered at once. Thousands in one turn of the loop would make the others take this node for lost.
    else if (unread !== "" || request.isPaused() || request.readableEnded) setImmediate(next);
    else isBusy = false;
  };
  const next = (): void => {
    isBusy = true;
    if (response.destroyed) return;
    unread = unread.trimStart();
    const end = unread.indexOf("\n");
    if ((end < 0 ? unread.length : end) > LINE_LENGTH_MAX) return refuse(lineTooLong());
    if (end < 0) {
      isBusy = false;
      return void (request.readableEnded ? response.end() : request.resume());
    }
    if (!isAllowedNow(response)) return refuse(new MusterError("MUSTER_UNAUTHORIZED"));
    const line = unread.slice(0, end);
    unread = unread.slice(end + 1);
    answer(line).then(
      (value) => send(JSON.stringify(value)),
      (error: unknown) => send(errorLine(error)),
    );
  };
  const read = (text: string): void => {
    unread += text;
    if (isBusy) request.pause();
    else next();
  };
  response.writeHead(200, { "content-type": LINES_TYPE, "x-accel-buffering": "no" }).flushHeaders();
  request.setEncoding("utf8");
  request.on("data", read).on("end", () => read("\n"));
}

function errorLine(error: unknown): string {
  return JSON.stringify({ error: toMusterError(error).toBody() });
}
