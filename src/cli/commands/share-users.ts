import type { Command as Program } from "commander";
import { commands } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { checkAccountName } from "../../model/file-servers.ts";
import type { FileServerView } from "../../model/file-servers.ts";
import { same } from "../../model/identifiers.ts";
import { ntHash } from "../../security/nt-hash.ts";
import { asking, print, waiting } from "../common.ts";
import { connect } from "../connect.ts";
import { changeFileServer, chooseFileServer, commaList, fileServersOf, withRole } from "../file-server-choice.ts";
import type { ServerOptions } from "../file-server-choice.ts";
import { list, table, talk } from "../output.ts";
import { newPassword } from "../password.ts";

interface UserOptions extends ServerOptions {
  readonly groups?: string[];
  readonly newPassword?: boolean;
  readonly passwordFile?: string;
}

export function shareUserCommands(share: Program): void {
  const user = share.command("user").description("the local users of file servers");
  const about = (verb: "add" | "set" | "remove"): Program =>
    withRole(waiting(user.command(verb).argument("<name>").description(commands[`share.user-${verb}`].words)));
  const withSettings = (command: Program): Program =>
    command
      .option("--groups <names>", "the user's groups; with commas, or none", commaList)
      .option("--password-file <path>", "its first line is the password; - for standard input");
  withRole(asking(user.command("list").description("list the local users and their groups"))).action(listUsers);
  withSettings(about("add")).action(add);
  withSettings(about("set")).option("--new-password", "ask for a new password").action(set);
  about("remove").action(remove);
}

const userOf = (server: FileServerView, name: string): FileServerView["users"][number] | undefined =>
  server.users.find((user) => same(user.name, name));

async function listUsers(options: ServerOptions): Promise<void> {
  const servers = await fileServersOf(await connect(options), options);
  const users = servers.flatMap(({ role, users: own }) => own.map((user) => ({ role, ...user })));
  const rows = users.map(({ name, role, userId, groups }) => [name, role, String(userId), list(groups)]);
  const none = "There are no local users. To add one: muster share user add NAME";
  const text = (): string => (rows.length === 0 ? none : table(["USER", "ROLE", "ID", "GROUPS"], rows));
  print(options, users, text, () => users.map(({ name }) => name));
}

function report(options: ServerOptions, server: FileServerView | null, name: string, verb: string): void {
  if (server === null) return;
  if (options.json === true || options.output === "name") print(options, userOf(server, name) ?? { name }, () => name);
  talk(`${verb} user '${name}' of file server '${server.role}'.`);
}

async function add(user: string, options: UserOptions): Promise<void> {
  checkAccountName(user, "user");
  const client = await connect(options);
  const { role } = await chooseFileServer(client, options);
  const passwordHash = ntHash(await newPassword(options.passwordFile));
  const command = { verb: "share.user-add", role, user, passwordHash, groups: options.groups } as const;
  report(options, await changeFileServer(client, command, options), user, "Added");
}

async function set(user: string, options: UserOptions): Promise<void> {
  const client = await connect(options);
  const { groups, passwordFile } = options;
  const hasPassword = options.newPassword === true || passwordFile !== undefined;
  if (!hasPassword && groups === undefined)
    throw invalid("user", "give what to change: --new-password, --password-file or --groups");
  const { role } = await chooseFileServer(client, options, (one) => userOf(one, user) !== undefined);
  const passwordHash = hasPassword ? ntHash(await newPassword(passwordFile)) : undefined;
  const command = { verb: "share.user-set", role, user, passwordHash, groups } as const;
  report(options, await changeFileServer(client, command, options), user, "Changed");
}

async function remove(user: string, options: ServerOptions): Promise<void> {
  const client = await connect(options);
  const { role } = await chooseFileServer(client, options, (one) => userOf(one, user) !== undefined);
  report(options, await changeFileServer(client, { verb: "share.user-remove", role, user }, options), user, "Removed");
}
