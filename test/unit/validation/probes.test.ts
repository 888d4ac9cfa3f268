import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { timeConnections } from "../../../src/service/validation/probes.ts";

const BUSY_MS = 150;

test("a process that is busy for a moment does not make a link look slow", async () => {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  let slowConnections = 4;
  subscribe("net.client.socket", () => {
    if (slowConnections-- > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BUSY_MS);
  });
  const result = await timeConnections("127.0.0.1", "127.0.0.1", (server.address() as AddressInfo).port);
  server.close();
  assert.ok("value" in result && result.value < BUSY_MS, JSON.stringify(result));
});
