import { MusterError } from "./errors.ts";

/** Requests with lines of JSON in both directions, as clients and nodes know them. */

export const LINES_TYPE = "application/x-ndjson";
/** Characters, without the line feed. */
export const LINE_LENGTH_MAX = 64 * 1024;

export function lineTooLong(): MusterError {
  return new MusterError("MUSTER_LIMIT", { what: "A line of a request", limit: `${LINE_LENGTH_MAX} characters` });
}

/** A message of HTTP whose head has been sent. */
interface Outgoing {
  readonly chunkedEncoding: boolean;
  readonly socket: Writable | null;
}

interface Writable {
  write(text: string): boolean;
}

/**
 * Writes a line of a body, with its line feed. Node would make four writes of a chunk (RFC 9112, 7.1) and join them
 * again a tick later, which is a tenth of what an update costs.
 *
 * @returns what to wait for "drain" of; null = more may be written
 */
export function writeLine<Message extends Outgoing & Writable>(
  message: Message,
  line: string,
): Message | NonNullable<Message["socket"]> | null {
  const { socket, chunkedEncoding } = message;
  if (socket === null || !chunkedEncoding) return message.write(`${line}\n`) ? null : message;
  return socket.write(`${(Buffer.byteLength(line) + 1).toString(16)}\r\n${line}\n\r\n`) ? null : socket;
}
