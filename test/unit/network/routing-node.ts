import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { restore } from "../../../src/core/index.ts";
import type { RoleNetwork } from "../../../src/drivers/containers/network-rules.ts";
import { createNetwork, repairForwarding } from "../../../src/drivers/containers/network.ts";
import { heldTables } from "../../../src/platform/network/held-tables.ts";
import type { TableFamily } from "../../../src/platform/network/held-tables.ts";
import { Nftables } from "../../../src/platform/network/nftables.ts";
import { limitForwarding } from "../../../src/service/containers-forwarding.ts";
import type { Controller, Pass } from "../../../src/service/controllers/contract.ts";
import { run, serve } from "./test-network.ts";

/** A machine's process for tests of forwarding: it installs tables with their copies, or it makes connections. */

let controller: Controller | undefined;
let creation: Promise<void> | undefined;

serve({
  /** `ip netns exec` has given this process mounts of its own. */
  boot() {
    run(["mount", "-t", "tmpfs", "tmpfs", "/run"]);
    controller = limitForwarding(1);
  },

  reconcile: (snapshot: string) => controller!.reconcile({ state: restore(snapshot) } as Pass),

  /** @returns whether the network was created without another pass of the controller */
  async create(network: RoleNetwork) {
    creation = createNetwork("/run/network", network, { isLimited: true, signal: new AbortController().signal });
    await Promise.race([creation, sleep(1_000)]);
    return existsSync("/run/network");
  },

  created: () => creation,
  repair: () => repairForwarding(true),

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
