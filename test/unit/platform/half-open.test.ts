import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { connect, createServer } from "node:net";
import type { AddressInfo, Socket } from "node:net";
import { constants } from "node:os";
import { test } from "node:test";
import { probeHalfOpen } from "../../../src/platform/network/half-open.ts";
import { Family, KernelSocket, SystemCallError } from "../../../src/platform/network/sockets.ts";

const address = "127.0.0.1";
/** Longer than the kernel delays the last packet of a handshake. */
const STALL_MS = 500;
const AS_ROOT = { skip: process.getuid?.() !== 0 && "needs root" };

test(
  "a probe distinguishes open and closed ports, and the server sees nothing, even after a stall",
  AS_ROOT,
  async (t) => {
    const accepted: (number | undefined)[] = [];
    const server = createServer((socket: Socket) => {
      accepted.push(socket.remotePort);
      socket.destroy();
    }).listen(0, address);
    t.after(() => server.close());
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const endpoints = [port, 1].map((one) => ({ address, port: one }));
    const descriptors = readdirSync("/proc/self/fd").length;
    const probing = probeHalfOpen(endpoints);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
    assert.deepEqual(await probing, ["open", "refused"]);
    assert.equal(readdirSync("/proc/self/fd").length, descriptors);

    // Connections are accepted in their order, so one of the probe would come before this one.
    const client = connect(port, address);
    await once(client, "connect");
    const { localPort } = client;
    await once(client.resume(), "close");
    assert.deepEqual(accepted, [localPort]);
  },
);

test("a node without IPv6 still probes the other endpoints", AS_ROOT, async (t) => {
  // The kernel refuses a family that it does not know with the same error.
  t.mock.property(Family as { ipv6: number }, "ipv6", 255);
  const endpoints = ["::1", address].map((one) => ({ address: one, port: 1 }));
  assert.deepEqual(await probeHalfOpen(endpoints), ["unsent", "refused"]);
});

test("a probe is not sent if the kernel refuses its filter", async (t) => {
  t.mock.method(KernelSocket.prototype, "setFilter", () => {
    throw new SystemCallError("setsockopt", constants.errno.EPERM);
  });
  assert.deepEqual(await probeHalfOpen([{ address, port: 1 }]), ["unsent"]);
});
