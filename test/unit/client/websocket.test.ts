import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { duplexPair } from "node:stream";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { acceptOf, WebSocketStream } from "../../../src/client/websocket.ts";
import { isUpgrade, routeUpgrades } from "../../../src/platform/http/upgrades.ts";

/** The limits of the three encodings of a length. */
const LENGTHS = [1, 125, 126, 65_535, 65_536, 300_000];

test("Node's own client gets back what it sends, in frames of every length", async (context) => {
  const server = routeUpgrades(
    createServer((request) => {
      assert.ok(isUpgrade(request));
      const accept = `Sec-WebSocket-Accept: ${acceptOf(request.headers["sec-websocket-key"]!)}`;
      request.socket.write(`HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n${accept}\r\n\r\n`);
      const stream = new WebSocketStream(request.socket, "server");
      stream.pipe(stream);
    }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  client.binaryType = "arraybuffer";
  const [sent, received] = [LENGTHS.map((length) => randomBytes(length)), [] as Buffer[]];
  client.addEventListener("open", () => sent.forEach((data) => client.send(data)));
  client.addEventListener("message", ({ data }) => {
    received.push(Buffer.from(data as ArrayBuffer));
    if (Buffer.concat(received).length === Buffer.concat(sent).length) client.close();
  });
  const [{ wasClean }] = await once(client, "close");
  assert.ok(wasClean && Buffer.concat(received).equals(Buffer.concat(sent)));
});

test("frames may arrive byte by byte, with a ping between the parts of a message", async () => {
  const [near, far] = duplexPair();
  const stream = new WebSocketStream(near, "server");
  const mask = "01020304";
  const frames = [`0282${mask}6060`, `8981${mask}79`, `8081${mask}62`, `8880${mask}`];
  for (const byte of Buffer.from(frames.join(""), "hex")) far.write(Buffer.of(byte));
  const pong = once(far, "data");
  assert.equal(String(await buffer(stream)), "abc");
  assert.equal((await pong)[0].toString("hex", 0, 3), "8a0178");
});

test("an unmasked frame of a client, a reserved bit and a long ping close the connection", async () => {
  for (const frame of ["820161", "c28000000000", "89fe"]) {
    const [near, far] = duplexPair();
    const failed = once(new WebSocketStream(near, "server"), "error");
    far.write(Buffer.from(frame, "hex"));
    assert.match((await failed)[0].message, /invalid WebSocket frame/);
    assert.ok(near.destroyed);
  }
});
