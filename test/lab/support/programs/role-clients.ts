import { once } from "node:events";
import { connect } from "node:net";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { nowMs } from "../clock.ts";

/**
 * A client for each role. Argument: the roles as JSON. Prints one line for each answer: "ROLE TIME HOST PROCESS", then
 * the two versions of lab-server.c or the row that PostgreSQL has committed.
 */

interface Target {
  readonly name: string;
  readonly kind: string;
  readonly address: string;
  readonly port: number;
}

const EVERY_MS = 25;
/** Shorter than TCP's first retransmission, which would otherwise be measured. */
const CONNECT_LIMIT_MS = 200;
const ANSWER_LIMIT_MS = 3_000;
const PROTOCOL_VERSION = 0x30000;

function report({ name }: Target, answer: string): void {
  process.stdout.write(`${name} ${nowMs().toFixed(1)} ${answer.trim()}\n`);
}

function open({ address, port }: Target): Socket {
  const socket = connect({ host: address, port, noDelay: true, timeout: CONNECT_LIMIT_MS });
  socket.on("connect", () => socket.setTimeout(ANSWER_LIMIT_MS));
  return socket.on("timeout", () => socket.destroy()).on("error", () => {});
}

function ask(target: Target): void {
  const socket = open(target).once("data", (answer: Buffer) => {
    report(target, answer.toString());
    socket.destroy();
  });
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function message(type: string, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([Buffer.from(type), int32(body.length + 4), body]);
}

/** Inserts rows over one connection after another. psql would take more processor time than the cluster does. */
async function insertRows(target: Target): Promise<never> {
  let row = 0;
  for (;;) {
    const socket = open(target);
    let unread = Buffer.alloc(0);
    let answer: string | null = null;
    const insert = (): void => {
      const result = "rtrim(pg_read_file('/etc/hostname'), E'\\n') || ' ' || pg_backend_pid() || ' ' || n";
      socket.write(message("Q", Buffer.from(`insert into orders values (${++row}) returning ${result}\0`)));
    };
    socket.write(message("", int32(PROTOCOL_VERSION), Buffer.from("user\0postgres\0\0")));
    socket.on("data", (piece: Buffer) => {
      unread = Buffer.concat([unread, piece]);
      while (!socket.destroyed && unread.length >= 5 && unread.length > unread.readInt32BE(1)) {
        const [type, end] = [unread.toString("latin1", 0, 1), unread.readInt32BE(1) + 1];
        // DataRow with one column, ErrorResponse, and ReadyForQuery, which follows the commit.
        if (type === "D") answer = unread.toString("utf8", 11, end);
        if (type === "E") socket.destroy();
        if (type === "Z") {
          if (answer !== null) report(target, answer);
          answer = null;
          setTimeout(insert, EVERY_MS);
        }
        unread = unread.subarray(end);
      }
    });
    await once(socket, "close").catch(() => {});
    await sleep(EVERY_MS);
  }
}

for (const target of JSON.parse(process.argv[2]!) as readonly Target[]) {
  if (target.kind === "postgresql") void insertRows(target);
  else setInterval(ask, EVERY_MS, target);
}
