import { chown, mkdtemp, statfs } from "node:fs/promises";
import { dirname } from "node:path";
import type { DatabaseSource } from "../../model/backups/contents.ts";
import { HAS_TABLESPACES, TABLESPACE_REMEDY } from "../../model/replicas/postgresql-tablespaces.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { sleepMs } from "../../platform/clock.ts";
import { findUser } from "../../platform/users.ts";
import { openClients } from "./postgresql-clients.ts";
import { requirePrograms, run, script } from "./programs.ts";
import type { Program } from "./programs.ts";
import type { Capture, Reading } from "./reading.ts";

/** Backs up a database with its own tools, as tar archives. Errors are clauses. */

const SPACE_CHECK_MS = 500;
const POLL_MS = 200;
const POLLS_MAX = 3_000;
const TAR_BLOCK_BYTES = 512;
const SLOT_BYTES_MAX = 512 * 1024 ** 2;

async function freeBytesIn(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

/** Runs `work` with a new directory of the user. It is stopped when half of the node's free space is gone. */
async function withSpool<Result>(
  reading: Reading,
  user: string,
  work: (directory: string, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const directory = await mkdtemp(`${reading.spool}/database-`);
  const owner = await findUser(user);
  if (owner !== null) await chown(directory, owner.userId, owner.groupId);
  const over = new AbortController();
  const freeBytes = await freeBytesIn(directory);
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
  const { sizeBytes: bytes } = await reading.store({ kind, resource, name }, (options) =>
    reading.repository.storeStream(producer, name, options),
  );
  if (bytes === 0 || bytes % TAR_BLOCK_BYTES !== 0) throw new Error(`its archive is cut off after ${bytes} bytes`);
}

/** The clients of a running server. */
async function clientsOf(source: DatabaseSource, name: string, directory: string, reading: Reading) {
  const { tool, query, baseBackup } = await openClients(source, directory, reading);
  const place = { user: source.user, directory };
  return {
    place,
    baseBackup,
    query,
    async until(what: string, text: string): Promise<void> {
      for (let polls = 0; (await query(text)) === ""; await sleepMs(POLL_MS))
        if (++polls > POLLS_MAX) throw new Error(what);
    },
    receiver: {
      ...tool("pg_receivewal", "--directory=.", "--no-loop", "--no-sync", "--status-interval=1"),
      environment: { PGAPPNAME: name },
    },
    slotHolder: {
      ...place,
      command: script('exec "${@:2}" <<< "$1"', slotScript(name), ...tool("psql", "-X", "-o", "/dev/null").command),
    },
  };
}

/**
 * Keeps a checkpoint from removing the log that the receiver has not read yet. pg_receivewal takes only a permanent
 * slot, which would fill the disk if its node were lost. This one goes with its session, and holds a bounded amount.
 * During a checkpoint it can begin ahead of the flushed log, and cannot be advanced until that has caught up.
 */
function slotScript(name: string): string {
  return String.raw`\set ON_ERROR_STOP on
    select pg_create_physical_replication_slot('${name}', true, true);
    select pg_replication_slot_advance(slot_name, greatest(restart_lsn,
      (select min(write_lsn) from pg_stat_replication where application_name = '${name}'),
      now - least(now - '0/0', ${SLOT_BYTES_MAX})))
    from pg_replication_slots, pg_current_wal_flush_lsn() now
    where slot_name = '${name}' and restart_lsn <= now \watch 1`;
}

/**
 * A base backup, and the log that was written meanwhile, which is collected on the node. pg_basebackup cannot stream
 * both to one output, and would fetch the log too late on a busy server.
 */
export function capturePostgresql(source: DatabaseSource, reading: Reading): Capture {
  const store = async (spool: string, signal: AbortSignal): Promise<void> => {
    const name = `backup_${reading.id}`;
    const clients = await clientsOf(source, name, spool, { ...reading, signal });
    const { place, baseBackup, query, until, receiver, slotHolder } = clients;
    if ((await query(`select ${HAS_TABLESPACES}`)) !== "f")
      throw new Error(`pg_basebackup cannot write its tablespaces to a stream. ${TABLESPACE_REMEDY}`);
    const finished = new AbortController();
    const keepRunning = (program: Program): Promise<never> =>
      run(program, AbortSignal.any([signal, finished.signal])).then(() =>
        Promise.reject(new Error("the server has stopped sending its log")),
      );
    const holding = keepRunning(slotHolder);
    await Promise.race([
      holding,
      until("it has no slot", `select 1 from pg_replication_slots where slot_name = '${name}'`),
    ]);
    const receiving = keepRunning(receiver);
    const untilReceived = async (): Promise<void> =>
      until(
        "pg_receivewal does not keep up with the server",
        `select 1 from pg_stat_replication
        where application_name = '${name}' and write_lsn >= '${await query("select pg_current_wal_flush_lsn()")}'`,
      );
    const base = await baseBackup("--pgdata=-", "--format=tar", "--wal-method=none", "--checkpoint=fast");
    for (const step of [untilReceived, () => storeArchive(reading, source, "database", base), untilReceived])
      await Promise.race([holding, receiving, step()]);
    finished.abort();
    await Promise.allSettled([holding, receiving]);
    // The last file has its full size already.
    const archive = script(String.raw`exec tar --create --transform='s/\.partial$//' -- *`);
    await storeArchive(reading, source, "log", { ...place, command: archive });
  };
  return { consistency: "application", isFixed: false, store: () => withSpool(reading, source.user, store) };
}

/** mariadb-backup blocks commits while it writes its last files, so it writes to the node, and not to the target. */
export async function captureMariadb(source: DatabaseSource, reading: Reading): Promise<Capture> {
  const { directory: data, user } = source;
  requirePrograms("mariadb-backup");
  const directory = await withSpool(reading, user, async (spool, signal) => {
    const place = { user, directory: spool, environment: { TMPDIR: spool } };
    const defaults = `--defaults-file=${data}/my.cnf`;
    const target = `--target-dir=${spool}/data`;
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
