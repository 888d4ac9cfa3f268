import type { replicaProcedures } from "../../../model/procedures/replicas.ts";
import type { Handlers } from "../handlers.ts";
import { setCertificate } from "./certificate.ts";
import { allowRule, disallowRule, setSettings } from "./configuration.ts";
import { createDatabase, resetPassword } from "./database.ts";
import { detachPostgresql } from "./detach.ts";
import { rotateKey } from "./key.ts";
import { addReplica, rebuildReplica, removeReplica, setReplica } from "./membership.ts";
import { promoteReplica } from "./promote.ts";
import { upgradePostgresql } from "./upgrade.ts";

export const replicaHandlers: Handlers<keyof typeof replicaProcedures> = {
  "replica add": addReplica,
  "replica set": setReplica,
  "replica remove": removeReplica,
  "replica rebuild": rebuildReplica,
  "replica promote": promoteReplica,
  "postgresql set": setSettings,
  "postgresql allow": allowRule,
  "postgresql disallow": disallowRule,
  "postgresql rotate-key": rotateKey,
  "postgresql set-certificate": setCertificate,
  "postgresql create-database": createDatabase,
  "postgresql reset-password": resetPassword,
  "postgresql detach": detachPostgresql,
  "postgresql upgrade": upgradePostgresql,
};
