import { networkInterfaces } from "node:os";
import { parentPort, workerData } from "node:worker_threads";
import { monotonicMs, sleepMs } from "../../clock.ts";
import { ForwardedConnections } from "./forwarded.ts";
import { ConnectionListing } from "./listing.ts";
import type { ConnectionsOptions, FromWorker, ToWorker } from "./messages.ts";
import { send } from "./probes.ts";
import { RECORD_BYTES, ReportedConnections } from "./records.ts";

/** The thread that lists the connections of this node's clustered addresses, and frees the clients of former owners. */

const LIST_EVERY_MS = 1_000;
/** An address is added a moment after it was asked for; one of IPv6 may be tested before. */
const ADDRESS_LIMIT_MS = 30_000;
const ADDRESS_CHECK_MS = 10;
/** After the address is there. A client answers at most once in half a second, and one packet may be lost. */
const PROBES_MS = [0, 600, 2_000];
/** One may be lost; a client that has noticed ignores the second. */
const RESETS_MS = [0, 300];

const port = parentPort!;
const { reports } = workerData as ConnectionsOptions;
const reported = new ReportedConnections(reports);
let own: readonly string[] = [];

port.on("message", (message: ToWorker) => {
  if (message.kind === "own") own = message.addresses;
  else if (message.kind === "free") void free(message.address, Buffer.from(message.records));
  else void reset(message.host, Buffer.from(message.records));
});
void keepListing();

function post(message: FromWorker): void {
  port.postMessage(message);
}

async function keepListing(): Promise<void> {
  try {
    const listing = await ConnectionListing.open();
    // The addresses of load balancing, whose reports are "still", lead to no container.
    const forwarded = reports === "changed" ? new ForwardedConnections() : null;
    for (;;) {
      if (own.length > 0) {
        listing.follow(own);
        const list = listing.read();
        const all = forwarded === null ? list : Buffer.concat([list, forwarded.read(listing)]);
        const datagrams = reported.changes(all, monotonicMs());
        if (datagrams.length > 0) post({ kind: "changes", datagrams });
      }
      await sleepMs(LIST_EVERY_MS);
    }
  } catch (error) {
    post({ kind: "problem", problem: error instanceof Error ? error.message : String(error) });
  }
}

async function free(address: string, records: Buffer): Promise<void> {
  const isOwn = (): boolean => own.includes(address);
  const limitMs = monotonicMs() + ADDRESS_LIMIT_MS;
  while (!isThere(address)) {
    if (!isOwn() || monotonicMs() > limitMs) return;
    await sleepMs(ADDRESS_CHECK_MS);
  }
  const thereMs = monotonicMs();
  for (const afterMs of PROBES_MS) {
    await sleepMs(thereMs + afterMs - monotonicMs());
    if (isOwn()) await send("probe", records, isOwn);
  }
  if (isOwn()) post({ kind: "freed", of: address, connections: records.length / RECORD_BYTES });
}

async function reset(host: string, records: Buffer): Promise<void> {
  for (const afterMs of RESETS_MS) {
    await sleepMs(afterMs);
    await send("reset", records, () => true);
  }
  post({ kind: "freed", of: host, connections: records.length / RECORD_BYTES });
}

function isThere(address: string): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address) === true);
}
