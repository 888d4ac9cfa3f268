import type { Command as Program } from "commander";
import { cautionsOf } from "../../client/share-cautions.ts";
import { quoteWord } from "../../model/command-line.ts";
import { commands } from "../../model/commands/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { EVERYONE } from "../../model/file-servers.ts";
import type { FileServerView, ShareProtocol, ShareView } from "../../model/file-servers.ts";
import { same } from "../../model/identifiers.ts";
import { SHARE_PROTOCOLS } from "../../model/share-limits.ts";
import { asking, print, waiting } from "../common.ts";
import { connect } from "../connect.ts";
import { changeFileServer, chooseFileServer, commaList, fileServersOf } from "../file-server-choice.ts";
import { NO_FILE_SERVER, withRole } from "../file-server-choice.ts";
import type { ServerOptions } from "../file-server-choice.ts";
import { list, table, talk } from "../output.ts";
import { shareSessionCommands } from "./share-sessions.ts";
import { shareUserCommands } from "./share-users.ts";

interface ShareOptions extends ServerOptions {
  readonly protocol?: string;
  readonly path?: string;
  readonly write?: string[];
  readonly read?: string[];
  readonly rootAccess?: boolean;
  readonly comment?: string;
}

const { fields } = commands["share.add"];
const EXAMPLES = `
Examples:
  muster share add docs
  muster share add accounts --write @finance --read bob
  muster share add builds --protocol nfs --write 10.0.0.0/24`;

export function shareCommands(program: Program): void {
  const share = program.command("share").description("SMB and NFS shares of file servers, their users and clients");
  const about = (verb: "add" | "set" | "remove"): Program =>
    withRole(waiting(share.command(verb).argument("<name>").description(commands[`share.${verb}`].words)));
  withRole(asking(share.command("list").description("list the shares of all file servers"))).action(listShares);
  withSettings(about("add"))
    .option("--protocol <word>", "smb (default) or nfs")
    .option("--path <path>", fields.path.words)
    .addHelpText("after", EXAMPLES)
    .action(add);
  withSettings(about("set")).option("--no-root-access", "NFS: map root on a client to the anonymous user").action(set);
  about("remove").action(remove);
  shareUserCommands(share);
  shareSessionCommands(share);
}

function withSettings(command: Program): Program {
  return command
    .option("--write <names>", `${fields.write.words}; with commas, or none`, commaList)
    .option("--read <names>", `${fields.read.words}; with commas, or none`, commaList)
    .option("--root-access", fields.rootAccess.words)
    .option("--comment <text>", fields.comment.words);
}

function settingsOf({ write, read, rootAccess, comment }: ShareOptions) {
  return { write, read, rootAccess, comment };
}

const shareOf = (server: FileServerView, name: string): ShareView | undefined =>
  server.shares.find((share) => same(share.name, name));

async function listShares(options: ServerOptions): Promise<void> {
  const servers = await fileServersOf(await connect(options), options);
  const shares = servers.flatMap((server) => server.shares);
  const rows = shares.map((one) => [one.location, one.role, one.state, one.path, list(one.write), list(one.read)]);
  const reasons = shares.filter(({ state }) => state !== "Online").map(({ name, reason }) => `${name}: ${reason}`);
  const none =
    servers.length === 0
      ? `There is no file server. ${NO_FILE_SERVER}`
      : "There are no shares. To add one: muster share add NAME";
  const heading = ["SHARE", "ROLE", "STATE", "PATH", "WRITE", "READ"];
  const text = (): string => (rows.length === 0 ? none : [table(heading, rows), ...reasons].join("\n"));
  print(options, shares, text, () => shares.map(({ name }) => name));
}

function report(options: ServerOptions, server: FileServerView, name: string, verb: string): void {
  const share = shareOf(server, name)!;
  if (options.json === true || options.output === "name") print(options, share, () => share.name);
  const who = (names: readonly string[]): string =>
    names.includes(EVERYONE) ? "every user who can log in" : names.join(", ") || "none";
  talk(`${verb} ${share.location} (${share.path}). Write: ${who(share.write)}. Read only: ${who(share.read)}.`);
  if (share.state === "Failed") talk(share.reason);
  for (const caution of cautionsOf(share, server)) talk(caution);
}

async function add(name: string, options: ShareOptions): Promise<void> {
  const protocol = options.protocol?.toLowerCase() as ShareProtocol | undefined;
  if (protocol !== undefined && !SHARE_PROTOCOLS.includes(protocol)) throw invalid("--protocol", "smb or nfs");
  const client = await connect(options);
  const { role } = await chooseFileServer(client, options);
  const command = {
    verb: "share.add",
    role,
    share: name,
    protocol,
    path: options.path,
    ...settingsOf(options),
  } as const;
  const server = await changeFileServer(client, command, options);
  if (server === null) return;
  const share = shareOf(server, name)!;
  if (share.state === "Failed") {
    // Only the node that has the disk can check the directory.
    await changeFileServer(client, { verb: "share.remove", role, share: name }, options);
    const what = `Share '${name}' was not added. ${share.reason}`;
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what, command: `muster role log ${quoteWord(role)}` });
  }
  report(options, server, name, "Added");
}

async function set(name: string, options: ShareOptions): Promise<void> {
  const client = await connect(options);
  const settings = settingsOf(options);
  if (Object.values(settings).every((value) => value === undefined))
    throw invalid("share", "give what to change: --write, --read, --root-access or --comment");
  const { role } = await chooseFileServer(client, options, (one) => shareOf(one, name) !== undefined);
  const server = await changeFileServer(client, { verb: "share.set", role, share: name, ...settings }, options);
  if (server !== null) report(options, server, name, "Changed");
}

async function remove(name: string, options: ServerOptions): Promise<void> {
  const client = await connect(options);
  const before = await chooseFileServer(client, options, (one) => shareOf(one, name) !== undefined);
  if ((await changeFileServer(client, { verb: "share.remove", role: before.role, share: name }, options)) === null)
    return;
  const share = shareOf(before, name)!;
  if (options.json === true) print(options, share, () => name);
  talk(`Removed share '${share.name}'. Its files are still in ${share.path}.`);
}
