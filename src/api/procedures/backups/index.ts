import type { backupProcedures } from "../../../model/procedures/backups.ts";
import type { Handlers } from "../handlers.ts";
import { discardFormerData, undoRestore } from "./former-data.ts";
import { adoptBackups, deleteBackup } from "./records.ts";
import { repairTarget } from "./repair.ts";
import { restoreBackup } from "./restore.ts";
import { cancelBackups, runBackups, verifyBackups } from "./running.ts";
import { addJob, addTarget, removeJob, removeTarget, setJob, setTarget, showPassword } from "./settings.ts";
import { testBackup } from "./testing.ts";

export const backupHandlers: Handlers<keyof typeof backupProcedures> = {
  "backup target add": addTarget,
  "backup target set": setTarget,
  "backup target password": showPassword,
  "backup target adopt": adoptBackups,
  "backup target repair": repairTarget,
  "backup target remove": removeTarget,
  "backup job add": addJob,
  "backup job set": setJob,
  "backup job remove": removeJob,
  "backup run": runBackups,
  "backup verify": verifyBackups,
  "backup test": testBackup,
  "backup cancel": cancelBackups,
  "backup delete": deleteBackup,
  "backup restore": restoreBackup,
  "backup undo": undoRestore,
  "backup discard": discardFormerData,
};
