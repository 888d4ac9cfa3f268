import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import { UdpPort } from "../../../src/platform/udp-port.ts";

const BROADCAST = "255.255.255.255";

async function freePort(): Promise<number> {
  const socket = createSocket("udp6").bind(0);
  await once(socket, "listening");
  const { port } = socket.address();
  await new Promise<void>((closed) => socket.close(closed));
  return port;
}

function received({ socket }: UdpPort, count: number): Promise<string[]> {
  const texts: string[] = [];
  return new Promise((resolve) => {
    socket.on("message", (message) => texts.push(String(message)) === count && resolve(texts));
  });
}

test("both families have the same port, and send without Node", async (context) => {
  const number = await freePort();
  for (const [family, address] of [
    ["IPv4", "127.0.0.1"],
    ["IPv6", "::1"],
  ] as const) {
    const port = new UdpPort(family, number);
    context.after(() => port.close());
    const byNode = context.mock.method(port.socket, "send");
    port.send(Buffer.from(family), address);
    assert.deepEqual(await received(port, 1), [family]);
    assert.equal(byNode.mock.callCount(), 0);
  }
});

test("a port that is taken is an error, until it is closed", async () => {
  const number = await freePort();
  const first = new UdpPort("IPv4", number);
  assert.throws(() => new UdpPort("IPv4", number), /bind EADDRINUSE/);
  first.close();
  first.send(Buffer.from("too late"), "127.0.0.1");
  new UdpPort("IPv4", number).close();
});

test("what the machine refuses is told, and what follows it keeps its order", async (context) => {
  const port = new UdpPort("IPv4", await freePort());
  context.after(() => port.close());
  const refused = Promise.withResolvers<void>();
  // A socket must ask for the right to broadcast.
  port.send(Buffer.from("to all"), BROADCAST, refused.resolve);
  for (const text of "abc") port.send(Buffer.from(text), "127.0.0.1");
  assert.deepEqual(await received(port, 3), ["a", "b", "c"]);
  await refused.promise;
});

test("an address with a zone is left to Node", async (context) => {
  const port = new UdpPort("IPv6", await freePort());
  context.after(() => port.close());
  port.send(Buffer.from("x"), "::1%lo");
  assert.deepEqual(await received(port, 1), ["x"]);
});
