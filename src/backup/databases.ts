import { chown, mkdtemp, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { DatabaseSource } from "../model/backups/contents.ts";
import { roundedSize } from "../model/sizes.ts";
import { sleepMs } from "../platform/clock.ts";
import { findUser } from "../platform/users.ts";
import { REPLICATION_USER } from "../postgresql/session.ts";
import { requirePrograms, run, script } from "./programs.ts";
import type { Program } from "./programs.ts";
import type { Capture, Reading } from "./reading.ts";

/** Backs up a database with its own tools, as tar archives. Errors are clauses. */

const SPACE_CHECK_MS = 500;
const POLL_MS = 200;
const POLLS_MAX = 3_000;
const TAR_BLOCK_BYTES = 512;

async function freeBytesIn(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

/** Runs `work` with a new directory of the user. It is stopped when half of the node's free space is gone. */
async function withSpool<Result>(
  reading: Reading,
  user: string | undefined,
  work: (directory: string, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const directory = await mkdtemp(`${reading.spool}/database-`);
  const owner = user === undefined ? null : await findUser(user);
  if (owner !== null) await chown(directory, owner.userId, owner.groupId);
  const [over, freeBytes] = [new AbortController(), await freeBytesIn(directory)];
  const check = async (): Promise<void> => {
    if ((await freeBytesIn(directory)) < freeBytes / 2)
      over.abort(
        new Error(
          `it needs more than half of the ${roundedSize(freeBytes)} that are free in ${dirname(reading.spool)}`,
        ),
      );
  };
  const timer = setInterval(() => check().catch(() => undefined), SPACE_CHECK_MS);
  try {
    return await work(directory, AbortSignal.any([reading.signal, over.signal]));
  } finally {
    clearInterval(timer);
    over.abort();
  }
}

async function storeArchive(
  reading: Reading,
  { resource }: DatabaseSource,
  kind: "database" | "log",
  producer: Program,
) {
  const name = `${kind}.tar`;
  const bytes = await reading.store({ kind, resource, name }, (options) =>
    reading.repository.storeStream(producer, name, options),
  );
  if (bytes === 0 || bytes % TAR_BLOCK_BYTES !== 0) throw new Error(`its archive is cut off after ${bytes} bytes`);
}

/**
 * A base backup, and the log that was written meanwhile. pg_basebackup cannot stream both to one output, and fetches
 * the log too late on a busy server. A slot would keep it, but a slow target could then fill the database's disk.
 */
export function capturePostgresql(source: DatabaseSource, reading: Reading): Capture {
  const { directory: data, programs, isReplicated } = source;
  // A replicated server admits root as its replication user.
  const user = isReplicated ? undefined : source.user;
  const store = async (spool: string, signal: AbortSignal): Promise<void> => {
    const lock = await run({ command: ["sed", "-n", "4,5p", `${data}/postmaster.pid`], user: source.user }, signal);
    const [PGPORT = "", PGHOST = ""] = lock.split("\n");
    const PGAPPNAME = `backup_${reading.id}`;
    const environment = { PGPORT, PGHOST, PGAPPNAME, ...(isReplicated && { PGUSER: REPLICATION_USER }) };
    const tool = (name: string, ...args: string[]): Program => ({
      command: [join(programs, name), "--no-password", ...args],
      user,
      directory: spool,
      environment,
    });
    const query = async (text: string): Promise<string> =>
      (await run(tool("psql", "-XAt", "--dbname=postgres", `--command=${text}`), signal)).trim();
    if ((await query("select count(*) from pg_tablespace where oid >= 16384")) !== "0")
      throw new Error("the database has tablespaces, which pg_basebackup cannot write to a stream");
    // pg_basebackup sends nothing during its own, which would look like a stall if it took long.
    await query("checkpoint");
    const finished = new AbortController();
    const receiver = tool("pg_receivewal", "--directory=.", "--no-loop", "--no-sync", "--status-interval=1");
    const receiving = run(receiver, AbortSignal.any([signal, finished.signal]));
    const lost = receiving.then(() => Promise.reject(new Error("the server has stopped sending its log")));
    const untilReceived = async (): Promise<void> => {
      const position = await query("select pg_current_wal_flush_lsn()");
      const isReceived = `select 1 from pg_stat_replication
        where application_name = '${PGAPPNAME}' and write_lsn >= '${position}'`;
      for (let polls = 0; (await query(isReceived)) === ""; await sleepMs(POLL_MS))
        if (++polls > POLLS_MAX) throw new Error("pg_receivewal does not keep up with the server");
    };
    await Promise.race([lost, untilReceived()]);
    const base = tool("pg_basebackup", "--pgdata=-", "--format=tar", "--wal-method=none", "--checkpoint=fast");
    await Promise.race([lost, storeArchive(reading, source, "database", base)]);
    await Promise.race([lost, untilReceived()]);
    finished.abort();
    await receiving.catch(() => undefined);
    // The last file has its full size already.
    const archive = script(String.raw`exec tar --create --transform='s/\.partial$//' -- *`);
    await storeArchive(reading, source, "log", { command: archive, user, directory: spool });
  };
  return { consistency: "application", isFixed: false, store: () => withSpool(reading, user, store) };
}

/** mariadb-backup blocks commits while it writes its last files, so it writes to the node, and not to the target. */
export async function captureMariadb(source: DatabaseSource, reading: Reading): Promise<Capture> {
  const { directory: data, user } = source;
  requirePrograms("mariadb-backup");
  const directory = await withSpool(reading, user, async (spool, signal) => {
    const place = { user, directory: spool, environment: { TMPDIR: spool } };
    const [defaults, target] = [`--defaults-file=${data}/my.cnf`, `--target-dir=${spool}/data`];
    const server = [`--datadir=${data}`, `--socket=${data}/mariadb.sock`, `--user=${user}`];
    await run({ ...place, command: ["mariadb-backup", defaults, "--backup", ...server, target] }, signal);
    await run({ ...place, command: ["mariadb-backup", "--no-defaults", "--prepare", target] }, signal);
    await run({ ...place, command: ["cp", `${data}/my.cnf`, "data"] }, signal);
    return `${spool}/data`;
  });
  const producer: Program = { command: ["tar", "--create", "--sort=name", `--directory=${directory}`, "."], user };
  return {
    consistency: "application",
    isFixed: true,
    store: () => storeArchive(reading, source, "database", producer),
  };
}
