import { once } from "node:events";
import { connect, createServer } from "node:net";
import { heldTables } from "../../../src/platform/network/held-tables.ts";
import type { TableFamily } from "../../../src/platform/network/held-tables.ts";
import { Nftables } from "../../../src/platform/network/nftables.ts";
import { serve } from "./test-network.ts";

/** A machine's process for tests of forwarding: it installs tables with their copies, or it makes connections. */

serve({
  install(text: string, table: string, family: TableFamily) {
    new Nftables().run(text);
    return heldTables().hold(table, family);
  },

  release: (table: string, family: TableFamily) => heldTables().release(table, family),

  /** It answers with the port that the client has. */
  async listen(port: number) {
    const server = createServer((socket) => socket.on("error", () => undefined).end(String(socket.remotePort)));
    await once(server.listen(port), "listening");
  },

  async fetch(host: string, port: number, localPort: number) {
    return Number(String((await once(connect({ host, port, localPort }), "data"))[0]));
  },
});
