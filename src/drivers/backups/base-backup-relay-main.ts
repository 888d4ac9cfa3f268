import { spawn } from "node:child_process";
import { connect, createServer } from "node:net";
import type { Socket } from "node:net";
import { basename } from "node:path";

/** Runs pg_basebackup, and passes its connection on to the server. base-backup-relay.ts has the reason. */

export interface RelayOrder {
  readonly user: { readonly name: string; readonly userId: number; readonly groupId: number };
  /** The server's socket. The relay's has the same name, in the working directory. */
  readonly socket: string;
  readonly command: readonly [program: string, ...args: string[]];
}

/** Node documents it, but its types lack it. */
interface Groups {
  initgroups(user: string, extraGroup: number): void;
}

const QUERY = "Q".charCodeAt(0);
const TYPE_BYTES = 1;
/** A length counts itself, but not the type. */
const LENGTH_BYTES = 4;

function withoutWait(message: Buffer): Buffer {
  const query = message.toString("latin1", TYPE_BYTES + LENGTH_BYTES, message.length - 1);
  if (message[0] !== QUERY || !query.startsWith("BASE_BACKUP")) return message;
  // Versions before 15 have no parentheses in the command.
  const text = query.startsWith("BASE_BACKUP (") ? query.replace("(", "(WAIT false, ") : `${query} NOWAIT`;
  const header = Buffer.alloc(TYPE_BYTES + LENGTH_BYTES, QUERY);
  header.writeUInt32BE(LENGTH_BYTES + text.length + 1, TYPE_BYTES);
  return Buffer.concat([header, Buffer.from(`${text}\0`, "latin1")]);
}

function relay(client: Socket, server: Socket): void {
  let pending = Buffer.alloc(0);
  // The first message of a client has no type.
  let typeBytes = 0;
  client.on("data", (data: Buffer) => {
    pending = Buffer.concat([pending, data]);
    while (pending.length >= typeBytes + LENGTH_BYTES) {
      const length = typeBytes + pending.readUInt32BE(typeBytes);
      if (pending.length < length) return;
      server.write(withoutWait(pending.subarray(0, length)));
      pending = pending.subarray(length);
      typeBytes = TYPE_BYTES;
    }
  });
  server.pipe(client);
  client.on("error", () => undefined).on("close", () => server.destroy());
  server.on("error", ({ message }) => {
    process.stderr.write(`${message}\n`);
    client.destroy();
  });
}

const { user, socket, command } = JSON.parse(process.argv[2]!) as RelayOrder;
// The server identifies the process that connects, so it takes the ids of the user, who may be unable to run Node.
(process as unknown as Groups).initgroups(user.name, user.groupId);
process.setgid!(user.groupId);
process.setuid!(user.userId);
// Their first use makes them non-blocking, which the start of a program undoes.
void [process.stdout, process.stderr];
createServer((client) => relay(client, connect(socket))).listen(basename(socket), () => {
  spawn(command[0], command.slice(1), { stdio: "inherit" }).on("exit", (code) => process.exit(code ?? 1));
});
