import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo, Socket } from "node:net";
import { test } from "node:test";
import type { TestContext } from "node:test";
import {
  ADDRESS_RATE,
  limitConnections,
  limitLogLines,
  markAuthenticated,
  PENDING_PER_ADDRESS_MAX,
} from "../../../src/platform/connection-limits.ts";

/** A listener on a stopped clock. A client authenticates by sending "key", and every message is echoed. */
async function listener(context: TestContext) {
  const nowMs = performance.now();
  context.mock.method(performance, "now", () => nowMs);
  const clients: Socket[] = [];
  const server = limitConnections(createServer()).on("connection", (socket) => {
    socket
      .on("error", () => undefined)
      .on("data", (text) => {
        if (String(text) === "key") markAuthenticated(socket);
        socket.write(text);
      });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    for (const client of clients) client.destroy();
    server.close();
  });
  return (localAddress: string): Socket => {
    const { port } = server.address() as AddressInfo;
    clients.push(connect({ host: "127.0.0.1", port, localAddress }).on("error", () => undefined));
    return clients.at(-1)!;
  };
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

test("only connections that do not authenticate use up the rate of an address", async (context) => {
  const from = await listener(context);
  const answered = async (address: string, text: string): Promise<number> => {
    let count = 0;
    for (let tried = 0; tried < ADDRESS_RATE.burst + 10; tried++) {
      const socket = from(address);
      count += Number(await isAnswered(socket, text));
      socket.destroy();
    }
    return count;
  };
  assert.equal(await answered("127.0.9.1", "key"), ADDRESS_RATE.burst + 10);
  for (const address of ["127.0.9.2", "127.0.9.3"]) await answered(address, "x");
  assert.equal(await answered("127.0.9.4", "x"), 0, "strangers share a limit");
  assert.equal(await answered("127.0.9.1", "x"), ADDRESS_RATE.burst);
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
