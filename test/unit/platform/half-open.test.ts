import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { connect, createServer } from "node:net";
import type { AddressInfo, Socket } from "node:net";
import { test } from "node:test";
import { probeHalfOpen } from "../../../src/platform/network/half-open.ts";
import { Family } from "../../../src/platform/network/sockets.ts";

const address = "127.0.0.1";
/** Longer than the kernel delays the last packet of a handshake. */
const STALL_MS = 500;

test("a probe distinguishes open and closed ports, and the server sees nothing, even after a stall", async (t) => {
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
});

test("a node without IPv6 still probes the other endpoints", async (t) => {
  // The kernel refuses a family that it does not know with the same error.
  t.mock.property(Family as { ipv6: number }, "ipv6", 255);
  const endpoints = ["::1", address].map((one) => ({ address: one, port: 1 }));
  assert.deepEqual(await probeHalfOpen(endpoints), ["unsent", "refused"]);
});
