import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, isIPv6 } from "node:net";
import type { Server } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { restore } from "../../../src/core/index.ts";
import type { ClusterState } from "../../../src/core/index.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { PortKeeper } from "../../../src/service/storage/port-keeper.ts";
import { serve } from "./test-network.ts";

/** A machine's process for tests of the port filter: it is a node with the service's keeper, or it sends packets. */

export interface Probe {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  /** With it, the probe is a datagram with VXLAN's header. Without, it is a request for a TCP connection. */
  readonly vni?: number;
  /** Default: root. */
  readonly user?: number;
}

const TICK_MS = 20;
const DISCARD_PORT = 9;

let state: ClusterState | null = null;
let keeper: PortKeeper | null = null;
let server: Server | null = null;

async function sendDatagram({ from, to }: Probe, sourcePort: number, port: number, bytes: Buffer): Promise<void> {
  const socket = createSocket(isIPv6(to) ? "udp6" : "udp4").bind(sourcePort, from);
  await once(socket, "listening");
  // The filter may refuse it on the way out.
  await new Promise((resolve) => socket.send(bytes, port, to, resolve));
  socket.close();
}

serve({
  /** As the service does before a socket listens, or else only by its loop. */
  follow(snapshot: string, protects: boolean) {
    state = restore(snapshot);
    if (keeper === null) {
      const id = Number(process.argv[2] || 1);
      const self = { clusterId: "test", id, name: `node${id}` };
      keeper = new PortKeeper({ self, state: () => state!, isActive: () => true, log: console.error });
      setInterval(() => keeper!.tick(monotonicMs()), TICK_MS);
    }
    if (protects) keeper.protect();
  },

  /** The probe is followed by a datagram from the next source port, which nothing filters. */
  async send(probe: Probe, sourcePort: number) {
    const { from, to, port, vni, user = 0 } = probe;
    process.seteuid!(user);
    if (vni === undefined) {
      const socket = connect({ host: to, port, localAddress: from, localPort: sourcePort }).on(
        "error",
        () => undefined,
      );
      await nextTurn();
      socket.destroy();
    } else await sendDatagram(probe, sourcePort, port, Buffer.of(8, 0, 0, 0, vni >> 16, vni >> 8, vni, 0));
    process.seteuid!(0);
    await sendDatagram(probe, sourcePort + 1, DISCARD_PORT, Buffer.of(0));
  },

  findings: () => keeper!.findings(),

  async listen(port: number) {
    server = createServer((socket) => socket.on("error", () => undefined).end("hello")).listen(port);
    await once(server, "listening");
  },

  /** @returns what the server at the address sends */
  async fetch(host: string, port: number, localAddress: string, localPort: number) {
    const socket = connect({ host, port, localAddress, localPort, timeout: 30_000 });
    socket.once("timeout", () => socket.destroy(new Error(`no answer at port ${localPort}`)));
    return String((await once(socket, "data"))[0]);
  },
});
