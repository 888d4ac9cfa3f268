import type { Command as Program } from "commander";
import { invalid } from "../../model/errors.ts";
import { fileServersOf } from "../../model/file-servers/server-choice.ts";
import type { SessionFilter, ShareSession } from "../../model/file-servers/settings.ts";
import { printable } from "../../model/text/untrusted.ts";
import { asking, changing, print } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { table, printNote } from "../output.ts";

export interface ServerOptions extends ChangeOptions {
  readonly role?: string;
}

export function withRole(command: Program): Program {
  return command.option("--role <name>", "the file server, if there are several");
}

type SessionOptions = ServerOptions & SessionFilter;
type Session = ShareSession & { readonly role: string };

const ANSWER_LIMIT_MS = 65_000;

export function shareSessionCommands(share: Program): void {
  const withFilter = (command: Program): Program =>
    withRole(command)
      .option("--client <address>", "only this client")
      .option("--user <name>", "only this user")
      .option("--share <name>", "only this share")
      .option("--file <path>", "only the clients that have this file open; the end of its path is enough");
  withFilter(asking(share.command("clients").description("list the connected SMB clients"))).action(listClients);
  withFilter(asking(share.command("files").description("list the files that SMB clients have open"))).action(listFiles);
  withFilter(changing(share.command("close")))
    .description("Disconnect SMB clients from a share. That closes all their files there; unsaved changes are lost")
    .action(close);
}

function filterOf({ client, user, share, file }: SessionOptions): SessionFilter {
  return { client, user, share, file };
}

async function sessionsOf(options: SessionOptions, closes: boolean): Promise<Session[]> {
  const client = await connect(options);
  const servers = fileServersOf(await client.ask("share list"), options.role);
  const filter = filterOf(options);
  if (options.role === undefined)
    for (const { role, nodes } of servers)
      if (nodes.length === 0) printNote(`The file server '${role}' is not online.`);
  const lists = servers
    .filter(({ nodes }) => nodes.length > 0 || options.role !== undefined)
    .map(async ({ role }) => {
      const path = `/v1/file-servers/${encodeURIComponent(role)}/sessions`;
      const sessions = await (closes
        ? client.send<ShareSession[]>("POST", `${path}/close`, { body: filter, timeoutMs: ANSWER_LIMIT_MS })
        : client.get<ShareSession[]>(path, { query: { ...filter }, timeoutMs: ANSWER_LIMIT_MS }));
      return sessions.map((session) => ({ role, ...session }));
    });
  return (await Promise.all(lists)).flat();
}

function printClients(options: SessionOptions, sessions: readonly Session[]): void {
  const rows = sessions.map((one) => [one.client, one.user, one.role, one.share, one.node, String(one.files.length)]);
  const heading = ["CLIENT", "USER", "ROLE", "SHARE", "NODE", "OPEN FILES"];
  const text = (): string => (rows.length === 0 ? "No such client is connected." : table(heading, rows));
  print(options, sessions, text, () => sessions.map(({ client }) => client));
}

async function listClients(options: SessionOptions): Promise<void> {
  printClients(options, await sessionsOf(options, false));
}

async function listFiles(options: SessionOptions): Promise<void> {
  const files = (await sessionsOf(options, false))
    .flatMap(({ files: own, ...session }) => own.map((file) => ({ ...file, ...session })))
    .filter(({ path }) => path.endsWith(options.file ?? ""));
  const rows = files.map(({ path, isWriting, isExclusive, user, client, node }) => {
    return [
      printable(path, Infinity),
      `${isWriting ? "write" : "read"}${isExclusive ? ", exclusive" : ""}`,
      user,
      client,
      node,
    ];
  });
  const heading = ["FILE", "ACCESS", "USER", "CLIENT", "NODE"];
  const text = (): string => (rows.length === 0 ? "No such file is open." : table(heading, rows));
  print(options, files, text, () => files.map(({ path }) => path));
}

async function close(options: SessionOptions): Promise<void> {
  if (Object.values(filterOf(options)).every((value) => value === undefined))
    throw invalid("--client", "specify which clients to disconnect: --client, --user, --share or --file");
  const sessions = await sessionsOf(options, options.dryRun !== true);
  printClients(options, sessions);
  if (options.dryRun === true) printNote("Nothing was changed.");
  else if (sessions.length > 0) printNote("These clients were disconnected. They may connect again.");
}
