import type { ValuesOf } from "../commands/field.ts";
import { backupProcedures } from "./backups.ts";
import { clusterProcedures } from "./cluster.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { diskProcedures } from "./disks.ts";
import { domainProcedures } from "./domain.ts";
import { imageProcedures } from "./images.ts";
import { iscsiProcedures } from "./iscsi.ts";
import { loginProcedures } from "./logins.ts";
import { nodeProcedures } from "./nodes.ts";
import { poolProcedures } from "./pools.ts";
import { replicaProcedures } from "./replicas.ts";
import { roleProcedures } from "./roles.ts";
import { shareProcedures } from "./shares.ts";
import { standbyProcedures } from "./standby.ts";
import { tokenProcedures } from "./tokens.ts";
import { vmProcedures } from "./vms.ts";
import { volumeProcedures } from "./volumes.ts";

/** Every procedure, by its name on the command line. */
export const procedures = {
  ...roleProcedures,
  ...clusterProcedures,
  ...nodeProcedures,
  ...replicaProcedures,
  ...vmProcedures,
  ...imageProcedures,
  ...diskProcedures,
  ...poolProcedures,
  ...shareProcedures,
  ...iscsiProcedures,
  ...volumeProcedures,
  ...backupProcedures,
  ...standbyProcedures,
  ...domainProcedures,
  ...tokenProcedures,
  ...loginProcedures,
};

export type ProcedureName = keyof typeof procedures;

/** The fields that a client sends. */
export type InputOf<Name extends ProcedureName> = ValuesOf<(typeof procedures)[Name]["fields"]>;

/** The type of the procedure's answer. */
export type OutcomeOf<Name extends ProcedureName> = (typeof procedures)[Name] extends {
  readonly answers: infer Own extends ProcedureOutcome;
}
  ? Own
  : ProcedureOutcome;

export const PROCEDURE_NAMES = Object.keys(procedures) as readonly ProcedureName[];

export function isProcedure(name: string): name is ProcedureName {
  return Object.hasOwn(procedures, name);
}
