import { MusterError } from "../model/errors.ts";
import type { VolumeView } from "../model/storage/volumes.ts";
import { muster } from "../model/text/quote.ts";

/**
 * Where a volume is mounted after it was started or moved.
 *
 * @returns sentences without the last full stop
 * @throws MusterError MUSTER_NOT_AS_ASKED if it is active on no node
 */
export function mountsOf({ name, state, path, coordinator, reason, nodes }: VolumeView): string {
  const others = nodes
    .filter((one) => one.state !== "Active")
    .map((one) => `On ${one.node}, it is ${one.state}. ${one.reason}`);
  if (state !== "Active") {
    const what = [`Volume '${name}' is not active on any node.`, ...others].join("\n");
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what, command: muster`volume show ${name}` });
  }
  const result = `Volume '${name}' is at ${path}, with ${coordinator} as its coordinator. ${reason}`;
  return [...others, result].join("\n").replace(/\.$/, "");
}
