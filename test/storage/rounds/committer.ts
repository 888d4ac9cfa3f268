import { connect } from "node:net";
import { sleepMs } from "../../../src/platform/clock.ts";

/**
 * A client that inserts one row after the other into PostgreSQL at the address in its argument, and prints the id of
 * each acknowledged row. It speaks the protocol itself, because psql cannot limit the wait for a silent server.
 */

const PORT = 5432;
const PROTOCOL_3 = 3 << 16;
const CONNECT_LIMIT_MS = 300;
const SILENCE_LIMIT_MS = 4_000;
const PAUSE_MS = 100;

let id = 0;

function message(type: string, body: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length + 4);
  return Buffer.concat([Buffer.from(type), length, body]);
}

/** Commits until the connection fails. */
async function session(): Promise<void> {
  const socket = connect({ host: process.argv[2]!, port: PORT, timeout: CONNECT_LIMIT_MS });
  socket.on("timeout", () => socket.destroy());
  socket.once("connect", () => socket.setTimeout(SILENCE_LIMIT_MS));
  const startup = Buffer.from("....user\0postgres\0\0");
  startup.writeUInt32BE(PROTOCOL_3);
  socket.write(message("", startup));
  let rest = Buffer.alloc(0);
  let isInserted = false;
  for await (const piece of socket) {
    rest = Buffer.concat([rest, piece as Buffer]);
    while (rest.length > 4 && rest.length > rest.readUInt32BE(1)) {
      const type = rest.toString("latin1", 0, 1);
      rest = rest.subarray(1 + rest.readUInt32BE(1));
      if (type === "E") return;
      if (type === "C") isInserted = true;
      if (type !== "Z") continue;
      if (isInserted) process.stdout.write(`${id}\n`);
      isInserted = false;
      await sleepMs(PAUSE_MS);
      socket.write(message("Q", Buffer.from(`insert into ledger values (${++id})\0`)));
    }
  }
}

for (;;) {
  // Failed connections are expected. A row that was not acknowledged may be there or not.
  await session().catch(() => {});
  await sleepMs(PAUSE_MS);
}
