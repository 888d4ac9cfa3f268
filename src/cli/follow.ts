import type { ClusterClient } from "../client/cluster-client.ts";
import { MusterError } from "../model/errors.ts";
import { sleepMs } from "../platform/clock.ts";
import { connect } from "./connect.ts";
import type { ConnectOptions } from "./connect.ts";
import { printNote } from "./output.ts";

/** Attempts to find a node again after the one that was followed has gone. */
const RECONNECTS_MAX = 120;
const RECONNECT_DELAY_MS = 500;

/**
 * Follows a stream, also when the node that serves it fails: another one continues.
 *
 * @param open begins where the last item left off
 */
export async function follow<Item>(
  first: ClusterClient,
  options: ConnectOptions,
  open: (client: ClusterClient) => AsyncIterable<Item>,
  onItem: (item: Item) => void,
): Promise<never> {
  let client = first;
  for (let failures = 0; failures < RECONNECTS_MAX; failures++) {
    try {
      for await (const item of open(client)) {
        failures = 0;
        onItem(item);
      }
    } catch (error) {
      // A connection that breaks is no error of ours.
      if (error instanceof MusterError && !["MUSTER_NOT_REACHABLE", "MUSTER_NO_QUORUM"].includes(error.code))
        throw error;
    }
    if (failures === 0) printNote("The node that answered is gone. Looking for another one.");
    await sleepMs(RECONNECT_DELAY_MS);
    client = await connect(options).catch(() => client);
  }
  throw new MusterError("MUSTER_NOT_REACHABLE", { address: client.address, problem: "no node came back" });
}
