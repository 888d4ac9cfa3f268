import type { Command as Program } from "commander";
import { fileServersOf } from "../../model/file-servers/server-choice.ts";
import { checkAccountName } from "../../model/file-servers/settings.ts";
import { ntHash } from "../../platform/security/nt-hash.ts";
import { asking, print } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table } from "../output.ts";
import { newPassword } from "../password.ts";
import { procedureCommands } from "../procedures.ts";
import type { Adaptation } from "../procedures.ts";
import { withRole } from "./share-sessions.ts";
import type { ServerOptions } from "./share-sessions.ts";

export function shareUserCommands(share: Program): void {
  const user = share.command("user").description("the local users of file servers");
  withRole(asking(user.command("list").description("list the local users and their groups"))).action(listUsers);
  procedureCommands(user, { "share user add": withPassword(true), "share user set": withPassword(false) });
}

/** Only the hash of the password leaves this host. */
function withPassword(isNewUser: boolean): Adaptation {
  return {
    replaces: ["passwordHash"],
    define(command) {
      command.option("--password-file <path>", "its first line is the password; - for standard input");
      if (!isNewUser) command.option("--new-password", "ask for a new password");
    },
    async fields({ passwordFile, newPassword: isAsked }, [user = ""]) {
      if (isNewUser) checkAccountName(user, "user");
      else if ((passwordFile ?? isAsked) === undefined) return {};
      return { passwordHash: ntHash(await newPassword(passwordFile as string | undefined)) };
    },
  };
}

async function listUsers(options: ServerOptions): Promise<void> {
  const servers = fileServersOf(await (await connect(options)).ask("share list"), options.role);
  const users = servers.flatMap(({ role, users: own }) => own.map((user) => ({ role, ...user })));
  const rows = users.map(({ name, role, userId, groups }) => [name, role, String(userId), list(groups)]);
  const none = "There are no local users. To add one: muster share user add NAME";
  const text = (): string => (rows.length === 0 ? none : table(["USER", "ROLE", "ID", "GROUPS"], rows));
  print(options, users, text, () => users.map(({ name }) => name));
}
