import { Cron } from "croner";
import { backupDuties, formerDataDuties } from "../../core/index.ts";
import type { BackupJob } from "../../model/backups/records.ts";
import { minuteOfEachHour } from "../../model/backups/times.ts";
import type { Controller } from "../controllers/contract.ts";

const MINUTE_MS = 60_000;

/** Makes backups, cleanups and verifications due. @param timezone default: this node's */
export function backupSchedule(timezone?: string): Controller {
  return {
    name: "schedule of backups",
    runsOn: "orderer",
    everyMs: 1_000,
    wakesOn: ({ tables }) => tables.backupTasks.hash.low,
    reconcile({ state, wallMs, send }) {
      if (state.tables.backupTargets.size + state.tables.backupTasks.size === 0) return;
      for (const duty of backupDuties(state, wallMs, (job) => nextTimeOf(job, wallMs, timezone))) void send(duty);
    },
  };
}

/** Gives up the data that restores have kept, when their time is over. */
export const formerDataExpiry: Controller = {
  name: "expiry of former data",
  runsOn: "orderer",
  everyMs: 10_000,
  reconcile({ state, wallMs, send }) {
    for (const duty of formerDataDuties(state, wallMs)) void send(duty);
  },
};

/**
 * The job's next time. A time of day that the change to summer time skips comes at that change, and a repeated one only
 * once. An hourly time comes every 60 minutes, also then.
 */
export function nextTimeOf({ at }: Pick<BackupJob, "at">, afterWallMs: number, timezone?: string): number {
  const times = at.map((time) => {
    const minute = minuteOfEachHour(time);
    if (minute !== null) return nextMinute(minute, afterWallMs, timezone);
    const [hours, minutes] = time.split(":").map(Number);
    return new Cron(`${minutes} ${hours} * * *`, { timezone }).nextRun(new Date(afterWallMs))!.getTime();
  });
  return Math.min(...times);
}

/** Some zones differ from UTC by a part of an hour. */
function nextMinute(minute: number, afterWallMs: number, timeZone: string | undefined): number {
  const now = Number(new Intl.DateTimeFormat("en", { minute: "numeric", timeZone }).format(afterWallMs));
  return (Math.floor(afterWallMs / MINUTE_MS) + ((minute - now + 59) % 60) + 1) * MINUTE_MS;
}
