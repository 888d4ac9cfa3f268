import { createServer, createConnection } from "node:net";
import type { Socket } from "node:net";
import { ConnectionListing } from "../../../src/platform/network/connections/listing.ts";
import { send } from "../../../src/platform/network/connections/probes.ts";
import { serve } from "./test-network.ts";

/** A machine's process for tests of connections: a server that never answers, its clients, and who takes it over. */

const PORT = 8_080;
const clients: Socket[] = [];
/** The outcome for each waiting client. */
const ends: string[] = [];

serve({
  listen: () =>
    new Promise<void>((resolve) => {
      createServer((socket) => socket.on("data", () => undefined).on("error", () => undefined)).listen(
        { port: PORT, host: "::", backlog: 1_024 },
        resolve,
      );
    }),
  async ask(address: string, count: number) {
    for (let number = 0; number < count; number++)
      await new Promise<void>((resolve, reject) => {
        const client = createConnection({ host: address, port: PORT });
        client.once("connect", () => client.write("a question", () => resolve()));
        client.on("error", (error: NodeJS.ErrnoException) => {
          ends.push(error.code ?? "?");
          reject(error);
        });
        clients.push(client);
      });
  },
  ends: () => ends,
  async list(...addresses: string[]) {
    const listing = await ConnectionListing.open();
    listing.follow(addresses);
    const records = listing.read();
    listing.close();
    return records.toString("base64");
  },
  probe: (records: string) => send("probe", Buffer.from(records, "base64"), () => true),
});
