import { constants, openSync, writeSync } from "node:fs";
import { createServer } from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createSqliteDatabase } from "../../../src/database/sqlite.ts";
import { AesGcm, KEY_BYTES, NONCE_BYTES } from "../../../src/engine/corosync/aes-gcm.ts";
import { UdpPort } from "../../../src/platform/udp-port.ts";

/**
 * The least that three processes of Node can do for an update: the first takes it from a writer and sends it to the
 * others, all write it to their disks, and it is answered when two have. It has no checks, log or state, and survives
 * no fault. KIND FILE [SOCKET OTHER_ADDRESS...]
 *
 * - `node` shows what the machine and Node allow: no encryption, and a plain file in the only thread.
 * - `design` adds what Muster does not give up: encryption, and its database behind a thread, so that a disk that hangs
 *   does not stop the node.
 */
const [kind, path = "", socketPath, ...others] = process.argv.slice(2);
const PORT = 2_390;
const FILE_BYTES = 4 * 1024 * 1024;

interface Parts {
  seal(message: Buffer): Buffer;
  open(message: Buffer): Buffer;
  store(message: Buffer, done: () => void): void;
}

const parts = kind === "design" ? await ofDesign() : ofNode();
const port = new UdpPort("IPv4", PORT);
if (socketPath === undefined) follow();
else lead(socketPath);
process.stdout.write("ready\n");

function ofNode(): Parts {
  const file = openSync(path, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
  // A file that does not grow is synced faster.
  writeSync(file, Buffer.alloc(FILE_BYTES));
  let position = 0;
  return {
    seal: (message) => message,
    open: (message) => message,
    store(message, done) {
      if (position + message.length > FILE_BYTES) position = 0;
      position += writeSync(file, message, 0, message.length, position);
      done();
    },
  };
}

/** Nothing here is secret: only what encryption costs is of interest. */
async function ofDesign(): Promise<Parts> {
  const [key, nonce] = [new AesGcm(Buffer.alloc(KEY_BYTES)), Buffer.alloc(NONCE_BYTES)];
  const database = createSqliteDatabase({ path });
  await database.open();
  let sequence = 0;
  return {
    seal: (message) => key.seal(nonce, nonce, message),
    open: (message) => key.open(nonce, nonce.length, message)!,
    store(message, done) {
      database.write(
        { accepted: 1, append: [{ sequence: ++sequence, epoch: 1, payload: String(message) }] },
        (error) => {
          if (error !== null) throw error;
          done();
        },
      );
    },
  };
}

function follow(): void {
  port.socket.on("message", (sealed, { address }) => {
    const message = parts.open(sealed);
    const { round } = JSON.parse(String(message)) as { readonly round: number };
    parts.store(message, () => port.send(parts.seal(Buffer.from(String(round))), address));
  });
}

function lead(where: string): void {
  type Update = { readonly update: unknown; readonly response: ServerResponse };
  let [round, copies] = [0, 0];
  let [waiting, sent]: [Update[], Update[]] = [[], []];
  const stored = (number: number): void => {
    if (number !== round || ++copies !== 2) return;
    for (const { response } of sent.splice(0)) response.write('{"done":true}\n');
    setImmediate(sendWaiting);
  };
  const sendWaiting = (): void => {
    if (sent.length > 0 || waiting.length === 0) return;
    [sent, waiting, copies] = [waiting, [], 0];
    const number = ++round;
    const message = Buffer.from(JSON.stringify({ round, updates: sent.map(({ update }) => update) }));
    const sealed = parts.seal(message);
    for (const address of others) port.send(sealed, address);
    parts.store(message, () => stored(number));
  };
  port.socket.on("message", (message) => stored(Number(parts.open(message))));
  // A writer has one short line under way.
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    response.flushHeaders();
    request.on("data", (line: Buffer) => {
      if (waiting.push({ update: JSON.parse(String(line)), response }) === 1) setImmediate(sendWaiting);
    });
  };
  createServer(serve).listen(where);
}
