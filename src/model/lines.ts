import { MusterError } from "./errors.ts";

/** Requests with lines of JSON in both directions, as clients and nodes know them. */

export const LINES_TYPE = "application/x-ndjson";
/** Characters, without the line feed. */
export const LINE_LENGTH_MAX = 64 * 1024;

export function lineTooLong(): MusterError {
  return new MusterError("MUSTER_LIMIT", { what: "A line of a request", limit: `${LINE_LENGTH_MAX} characters` });
}
