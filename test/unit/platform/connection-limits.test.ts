import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo, Server, Socket } from "node:net";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import {
  ADDRESS_RATE,
  limitConnections,
  limitLogLines,
  markAuthenticated,
  PENDING_PER_ADDRESS_MAX,
  PER_USER_MAX,
} from "../../../src/platform/connection-limits.ts";
import { createIdentity } from "../../../src/platform/security/certificates.ts";

/** A listener on a stopped clock. A client authenticates by sending "key", and every message is echoed. */
async function listener(context: TestContext, server: Server = createServer(echo)) {
  let nowMs = performance.now();
  context.mock.method(performance, "now", () => nowMs);
  const clients: Socket[] = [];
  await once(limitConnections(server).listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    for (const client of clients) client.destroy();
    server.close();
  });
  const from = (localAddress: string): Socket => {
    const { port } = server.address() as AddressInfo;
    clients.push(connect({ host: "127.0.0.1", port, localAddress }).on("error", () => undefined));
    return clients.at(-1)!;
  };
  return Object.assign(from, { skip: (ms: number) => (nowMs += ms) });
}

function echo(socket: Socket): void {
  socket.on("data", (text) => {
    if (String(text) !== "x") markAuthenticated(socket, String(text) === "key" ? null : String(text));
    socket.write(text);
  });
}

function isAnswered(socket: Socket, text: string): Promise<boolean> {
  if (socket.destroyed) return Promise.resolve(false);
  socket.write(text);
  return new Promise((resolve) => socket.once("data", () => resolve(true)).once("close", () => resolve(false)));
}

test("an address loses its oldest unauthenticated connection, and keeps authenticated ones", async (context) => {
  const from = await listener(context);
  const [authenticated, oldest, other] = [from("127.0.9.1"), from("127.0.9.1"), from("127.0.9.2")];
  assert.ok((await isAnswered(authenticated, "key")) && (await isAnswered(oldest, "x")));
  for (let count = 0; count < PENDING_PER_ADDRESS_MAX; count++) assert.ok(await isAnswered(from("127.0.9.1"), "x"));
  assert.deepEqual(await Promise.all([authenticated, oldest, other].map((one) => isAnswered(one, "x"))), [
    true,
    false,
    true,
  ]);
});

test("connections beyond the rate of an address wait, and authenticated ones do not count", async (context) => {
  const from = await listener(context);
  for (const text of ["key", "x"])
    for (let count = 0; count < ADDRESS_RATE.burst; count++) {
      const socket = from("127.0.9.1");
      assert.ok(await isAnswered(socket, text));
      socket.destroy();
    }
  let isServed = false;
  const late = isAnswered(from("127.0.9.1"), "key").then((answered) => (isServed = answered));
  assert.ok(await isAnswered(from("127.0.9.2"), "x"));
  assert.equal(isServed, false);
  from.skip(1_000);
  assert.ok(await late);
});

test("a limited user loses the oldest connection", async (context) => {
  const from = await listener(context);
  const sockets: Socket[] = [];
  while (sockets.length <= PER_USER_MAX)
    assert.ok(await isAnswered(sockets[sockets.push(from("127.0.9.1")) - 1]!, "reader"));
  assert.deepEqual([await isAnswered(sockets[0]!, "x"), await isAnswered(sockets[1]!, "x")], [false, true]);
});

test("a TLS handshake succeeds after its connection has waited", async (context) => {
  const { key, certificate: cert } = await createIdentity("test");
  const from = await listener(
    context,
    createTlsServer({ key, cert }, (socket) => socket.on("error", () => undefined).end("hello")),
  );
  for (let count = 0; count < ADDRESS_RATE.burst; count++) await once(from("127.0.9.1").end().resume(), "close");
  const client = connectTls({ socket: from("127.0.9.1"), rejectUnauthorized: false });
  await sleep(200);
  from.skip(1_000);
  assert.equal(String(await once(client, "data")), "hello");
});

test("clients cause a bounded number of log lines", (context) => {
  let nowMs = performance.now();
  context.mock.method(performance, "now", () => nowMs);
  const lines: string[] = [];
  const log = limitLogLines((line) => lines.push(line));
  for (let count = 0; count < 1_000; count++) log("a", "refused");
  assert.equal(lines.length, 3);
  for (let count = 0; count < 1_000; count++) log(String(count), "refused");
  assert.equal(lines.length, 30);
  nowMs += 61_000;
  log("a", "refused");
  assert.deepEqual(lines.slice(30), ["1970 more lines about refused clients were left out", "refused"]);
});
