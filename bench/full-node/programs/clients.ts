import { connect } from "node:net";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { Client } from "pg";

/**
 * The clients of many roles: clients.ts http|postgresql ADDRESS:PORT…
 *
 * After a line on stdin it asks each address until that has served it once, and prints the address then.
 */

const [protocol = "", ...addresses] = process.argv.slice(2);
const TICK_MS = 10;
/**
 * The clients share the processors with the nodes, so their rate is limited. The first address is asked at each tick.
 * The others take turns, which come faster as fewer are left.
 */
const OTHERS_PER_TICK = 3;
const CONNECT_LIMIT_MS = 300;
const ANSWER_LIMIT_MS = 10_000;

const waiting = new Set<string>();
/** Those with an open connection. One is enough, and a database starts a process for each. */
const connected = new Set<string>();

function ask(address: string): void {
  if (connected.has(address)) return;
  const [host, port] = address.split(":");
  const socket = connect({ host, port: Number(port), noDelay: true, timeout: CONNECT_LIMIT_MS });
  socket.on("error", () => undefined).on("timeout", () => socket.destroy());
  socket.on("connect", async () => {
    if (!waiting.has(address) || connected.has(address)) return void socket.resetAndDestroy();
    connected.add(address);
    socket.setTimeout(ANSWER_LIMIT_MS);
    const isServed = await (protocol === "http" ? getPage(socket) : commit(socket)).catch(() => false);
    socket.destroy();
    connected.delete(address);
    if (isServed && waiting.delete(address)) console.log(address);
  });
}

async function getPage(socket: Socket): Promise<boolean> {
  socket.write("GET / HTTP/1.0\r\n\r\n");
  return /^HTTP\S+ 200/.test((await socket.toArray()).join(""));
}

async function commit(socket: Socket): Promise<boolean> {
  // The library expects to connect the socket itself.
  const stream = Object.assign(socket, { connect: () => setImmediate(() => socket.emit("connect")) });
  socket.removeAllListeners("connect");
  const client = new Client({ stream: () => stream, user: "postgres" });
  client.on("error", () => undefined);
  await client.connect();
  await client.query("create table if not exists ledger (id bigint); insert into ledger values (1)");
  await client.end();
  return true;
}

setInterval(() => {
  const [first = ""] = addresses;
  if (waiting.has(first)) ask(first);
  for (const address of [...waiting].filter((one) => one !== first).slice(0, OTHERS_PER_TICK)) {
    waiting.delete(address);
    waiting.add(address);
    ask(address);
  }
}, TICK_MS);

for await (const _ of createInterface(process.stdin)) for (const address of addresses) waiting.add(address);
process.exit();
