import type { ServerAddress } from "../../model/replicas/postgresql-sessions.ts";
import { programPath } from "../../platform/programs.ts";
import { findUser } from "../../platform/users.ts";
import type { RelayOrder } from "./base-backup-relay-main.ts";
import type { Program } from "./programs.ts";

/**
 * With `--wal-method=none`, the server finishes a base backup only when its archive has the backup's log, and waits for
 * that without a limit. Muster collects the log itself. The command BASE_BACKUP has an option against the wait, but
 * pg_basebackup sends it only with the methods that cannot write a busy database to a stream. So it connects through a
 * relay that adds the option (PostgreSQL manual, "Streaming Replication Protocol").
 */

/** The relay's socket is in the working directory, which only the user can enter. Its real path may be too long. */
export const RELAY_HOST = "/proc/self/cwd";

/** @param backup pg_basebackup with the host {@link RELAY_HOST}, in a directory of its user */
export async function withoutWaitForArchive(backup: Program, { host, port }: ServerAddress): Promise<Program> {
  const { user, command, ...place } = backup;
  const { name, userId, groupId } = (await findUser(user!))!;
  const order: RelayOrder = { user: { name, userId, groupId }, socket: `${host}/.s.PGSQL.${port}`, command };
  return { ...place, command: [process.execPath, programPath("baseBackupRelay"), JSON.stringify(order)] };
}
