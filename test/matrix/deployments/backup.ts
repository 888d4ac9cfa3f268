import type { BackupList, BackupStatus, RoleBackupView } from "../../../src/model/backups/views.ts";
import { startSftp } from "../../backups/support/targets.ts";
import { ADDRESS, PROGRAMS, ROLE } from "../../postgresql/support/site.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { mountDisk } from "../member-disk.ts";
import type { Deployment, Site } from "../site.ts";
import { cable, clusterDaemons, daemon, node } from "../victims.ts";
import type { Victim } from "../victims.ts";
import { COMMON, createRole, WRITING } from "./postgresql.ts";

/** Each fault comes during a backup. Afterwards a backup must succeed, and all that are listed must be whole. */

const TARGET = "/var/lib/target";
const RESTIC = `restic --no-cache --no-lock --repo ${TARGET}/repository --password-file /run/password`;
/** A restic that makes no progress is stopped after two minutes. */
const STALL_MS = 150_000;
const FAILED = /backup of role '\w+' \(job nightly\) does not work/;
const ALL_FAULTS = ["power-off", "pause", "unplug", "one-way", "hang", "full"];

/** No role has a part in it, so clients must notice nothing. */
export function ofBackup(victim: Victim, name: string, title: string): Victim {
  const { hypothesis: _none, ...rest } = victim;
  const states = Object.fromEntries(ALL_FAULTS.map((fault) => [fault, FAILED]));
  return { ...rest, name, title, touches: [], cause: /backup/, states, stateLimitMs: STALL_MS };
}

async function backupOf(site: Site): Promise<RoleBackupView | undefined> {
  return (await site.ask<BackupStatus>("/backup-status"))?.backups[0];
}

/** New data, at the limited rate, keep a backup running for half a minute. */
async function startBackup(site: Site): Promise<void> {
  const fill = "create table filler as select sha512(random()::text::bytea) from generate_series(1, 450000)";
  await sh(site.lab.client, `${PROGRAMS}/psql -X -h ${ADDRESS} -U postgres -c 'drop table if exists filler; ${fill}'`);
  await site.muster("backup run --no-wait");
  await until("the backup reads", async () => ((await backupOf(site))?.readBytes ?? 0) > 0, { everyMs: ASK_MS });
}

async function checkBackups(site: Site, checked: Set<string>): Promise<string | null> {
  // The command that `status` offers spares the pause after a failure.
  if ((await backupOf(site))?.hasFailed === true) await site.muster("backup run --no-wait");
  const isDone = async (): Promise<boolean> => (await backupOf(site))?.state === "Succeeded";
  if (
    !(await until("a backup succeeds", isDone, { everyMs: ASK_MS }).then(
      () => true,
      () => false,
    ))
  )
    return `no backup has succeeded: ${(await backupOf(site))?.reason}`;
  // A cleanup follows each backup. It moves data, which the check below reads without a lock.
  const isCleanedUp = async (): Promise<boolean> => {
    const state = (await site.ask<BackupStatus>("/backup-status"))?.targets[0]!.cleanup.state;
    return state === "Succeeded" || state === "Failed";
  };
  await until("the cleanup has finished", isCleanedUp, { everyMs: ASK_MS });
  const { backups } = (await site.ask<BackupList>("/backups"))!;
  for (const { id } of backups.filter((one) => !checked.has(one.id))) {
    checked.add(id);
    const unpack = (part: number, name: string, to: string): string =>
      `${RESTIC} dump --tag backup=${id},part=${part} latest /${name}.tar | tar -xC /tmp/check/${to}`;
    const script = `rm -rf /tmp/check; mkdir /tmp/check; ${unpack(0, "database", "")}; ${unpack(1, "log", "pg_wal")}
      ${PROGRAMS}/pg_verifybackup -q /tmp/check; rm -r /tmp/check`;
    const { code, stderr } = await site.lab.host("storage").run(["sh", "-ec", script], { timeoutMs: STALL_MS });
    if (code !== 0) return `backup ${id} is listed, but it is not whole: ${stderr}`;
  }
  return null;
}

const checked = new Set<string>();

export const backup: Deployment = {
  ...COMMON,
  name: "backup",
  title: "Three nodes with replicated PostgreSQL, during a backup",
  description:
    `\`${ROLE}\` is being backed up over SFTP when each fault begins. After the repair a backup must succeed, and ` +
    "`pg_verifybackup` must accept each one that is listed.",
  lab: { hosts: ["n1", "n2", "n3", "storage"] },
  needs: [...COMMON.needs, "restic", "ssh", "sshd"],
  workloads: [WRITING],
  victims: [
    node("owner"),
    cable("owner", 0),
    ...clusterDaemons("owner"),
    ofBackup(daemon("owner", "restic", /^restic .*--stdin/), "restic", "restic"),
    ofBackup(node("storage"), "target", "The backup target"),
    ofBackup({ ...node("storage"), part: { kind: "fileSystem", path: TARGET } }, "target-disk", "The target's disk"),
  ],
  async prepare(host, site) {
    if (host.name !== "storage") return COMMON.prepare(host, site);
    await mountDisk(host, TARGET);
    await sh(host, "echo secret > /run/password");
    return startSftp(site.lab, site.shared, host);
  },
  async setUp(site) {
    await createRole(site);
    await sh(site.lab.host("storage"), `cp /run/password ${site.shared}`);
    const options = `--password-file ${site.shared}/password --bandwidth 1 --verify-days 0`;
    await site.muster(`backup target add nas sftp:nas:${TARGET}/repository ${options}`);
    await site.muster(`backup job add nightly --roles ${ROLE} --at none --keep-last 100`);
  },
  beforeFault: startBackup,
  afterRepair: (site) => checkBackups(site, checked),
};
