import { MISSING_HEADER } from "../client/api-client.ts";

/** Reports which nodes did not respond, alongside the results of the others. */
export function missingHeader(nodes: readonly string[]): Record<string, string> {
  return nodes.length === 0 ? {} : { [MISSING_HEADER]: nodes.map(encodeURIComponent).join(",") };
}
