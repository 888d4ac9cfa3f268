import { MusterError } from "./errors.ts";

/** Requests with lines of JSON in both directions, as clients and nodes know them. */

export const LINES_TYPE = "application/x-ndjson";
/** Characters, without the line feed. */
export const LINE_LENGTH_MAX = 64 * 1024;

export function lineTooLong(): MusterError {
  return new MusterError("MUSTER_LIMIT", { what: "A line of a request", limit: `${LINE_LENGTH_MAX} characters` });
}

/**
 * A line of a body, with its line feed, as a chunk (RFC 9112, 7.1) to be written to the socket. Node would make four
 * writes of it and join them again a tick later, which is a tenth of what an update costs.
 */
export function chunkOf(line: string): string {
  return `${(Buffer.byteLength(line) + 1).toString(16)}\r\n${line}\n\r\n`;
}
