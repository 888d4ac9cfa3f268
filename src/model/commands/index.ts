import { alertCommands } from "./alerts.ts";
import { backupCommands } from "./backups.ts";
import { clusterCommands } from "./cluster.ts";
import { diskClaimCommands } from "./disk-claims.ts";
import { diskCommands } from "./disks.ts";
import type { ValuesOf } from "./field.ts";
import { iscsiCommands } from "./iscsi.ts";
import { nodeCommands } from "./nodes.ts";
import { operationCommands } from "./operations.ts";
import { placementCommands } from "./placement.ts";
import { poolCommands } from "./pools.ts";
import { realmCommands } from "./realms.ts";
import { replicaCommands } from "./replicas.ts";
import { resourceCommands } from "./resources.ts";
import { restoreCommands } from "./restores.ts";
import { roleCommands } from "./roles.ts";
import { runningCommands } from "./running.ts";
import { secondFactorCommands } from "./second-factors.ts";
import { shareCommands } from "./shares.ts";
import { standbyCommands } from "./standby.ts";
import { updateCommands } from "./updates.ts";
import { userCommands } from "./users.ts";
import { volumeCommands } from "./volumes.ts";

/** Every command that there is, by its verb in the log. */
export const commands = {
  ...roleCommands,
  ...runningCommands,
  ...resourceCommands,
  ...diskCommands,
  ...poolCommands,
  ...replicaCommands,
  ...iscsiCommands,
  ...volumeCommands,
  ...shareCommands,
  ...operationCommands,
  ...updateCommands,
  ...diskClaimCommands,
  ...nodeCommands,
  ...placementCommands,
  ...clusterCommands,
  ...userCommands,
  ...realmCommands,
  ...secondFactorCommands,
  ...alertCommands,
  ...backupCommands,
  ...restoreCommands,
  ...standbyCommands,
};

export type Verb = keyof typeof commands;

type Flat<Value> = { [Key in keyof Value]: Value[Key] };

/** The payload of a command in the log. Objects are named by name or id; the core resolves them. */
export type CommandOf<Of extends Verb> = {
  [One in Of]: Flat<{ readonly verb: One } & ValuesOf<(typeof commands)[One]["fields"]>>;
}[Of];

type NamesOf<Of extends Verb> = (typeof commands)[Of]["names"][number]["name"];

/** Commands by the names that people have for them: "role move". */
export type NameOfCommand = { [Of in Verb]: NamesOf<Of> }[Verb];

/** The fields of a command with this name. */
export type FieldsOf<Name extends NameOfCommand> = {
  [Of in Verb]: Name extends NamesOf<Of> ? Omit<CommandOf<Of>, "verb"> : never;
}[Verb];

/** How a move is carried out (Windows: moving groups). */
export type MoveFlags = Omit<CommandOf<"group.move">, "verb" | "group" | "node">;

/** Any command from an administrator or a service. */
export type Command = CommandOf<Verb>;
