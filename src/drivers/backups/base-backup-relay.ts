import type { ServerAddress } from "../../model/replicas/postgresql-sessions.ts";
import { findUser } from "../../platform/users.ts";
import type { Program } from "./programs.ts";

/**
 * With `--wal-method=none`, the server finishes a base backup only when its archive has the backup's log, and waits for
 * that without a limit. Muster collects the log itself. The command BASE_BACKUP has an option against the wait, but
 * pg_basebackup sends it only with the methods that cannot write a busy database to a stream. So it connects through a
 * relay that adds the option (PostgreSQL manual, "Streaming Replication Protocol").
 */

/** The relay's socket is in the working directory, which only the user can enter. Its real path may be too long. */
export const RELAY_HOST = "/proc/self/cwd";

/**
 * The server identifies the process that connects, so it takes the ids of the user, who may be unable to run Node.
 * The first message of a client has no type, and so has a header of four bytes instead of five. Versions before 15 have
 * no parentheses in the command.
 */
const RELAY = `const [user, uid, gid, path, program, ...args] = process.argv.slice(1);
const net = require("node:net");
process.initgroups(user, Number(gid)); process.setgid(Number(gid)); process.setuid(Number(uid));
// Their first use makes them non-blocking, which the start of a program undoes.
void [process.stdout, process.stderr];
function withoutWait(message) {
  const query = message.toString("latin1", 5, message.length - 1);
  if (message[0] !== "Q".charCodeAt(0) || !query.startsWith("BASE_BACKUP")) return message;
  const text = query.startsWith("BASE_BACKUP (") ? query.replace("(", "(WAIT false, ") : query + " NOWAIT";
  const changed = Buffer.from("Q----" + text + "\\0", "latin1");
  changed.writeUInt32BE(changed.length - 1, 1);
  return changed;
}
const relay = net.createServer((client) => {
  const server = net.connect(path);
  let pending = Buffer.alloc(0), typeBytes = 0;
  client.on("data", (data) => {
    pending = Buffer.concat([pending, data]);
    while (pending.length >= typeBytes + 4 && pending.length >= typeBytes + pending.readUInt32BE(typeBytes)) {
      const length = typeBytes + pending.readUInt32BE(typeBytes);
      server.write(withoutWait(pending.subarray(0, length)));
      pending = pending.subarray(length);
      typeBytes = 1;
    }
  });
  server.pipe(client);
  client.on("error", () => undefined).on("close", () => server.destroy());
  server.on("error", (error) => (console.error(error.message), client.destroy()));
});
relay.listen(require("node:path").basename(path), () =>
  require("node:child_process").spawn(program, args, { stdio: "inherit" })
    .on("exit", (code) => process.exit(code ?? 1)));`;

/** @param backup pg_basebackup with the host {@link RELAY_HOST}, in a directory of its user */
export async function withoutWaitForArchive(backup: Program, { host, port }: ServerAddress): Promise<Program> {
  const { user, command, ...place } = backup;
  const { name, userId, groupId } = (await findUser(user!))!;
  const args = [name, String(userId), String(groupId), `${host}/.s.PGSQL.${port}`, ...command];
  return { ...place, command: [process.execPath, "--eval", RELAY, "--", ...args] };
}
