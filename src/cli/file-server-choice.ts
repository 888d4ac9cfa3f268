import type { Command as Program } from "commander";
import type { ClusterClient } from "../client/cluster-client.ts";
import { quoteWord } from "../model/command-line.ts";
import type { Command } from "../model/commands/index.ts";
import { invalid, MusterError } from "../model/errors.ts";
import type { FileServerView } from "../model/file-servers.ts";
import { same } from "../model/identifiers.ts";
import { printPlan, timeoutMs, until } from "./common.ts";
import type { ChangeOptions } from "./common.ts";
import { talk } from "./output.ts";

/** Helpers shared by the commands for shares and share users. */

export interface ServerOptions extends ChangeOptions {
  readonly role?: string;
}

export const NO_FILE_SERVER =
  "To create one: muster role create files --template file-server --disk DISK --address ADDRESS";

export function withRole(command: Program): Program {
  return command.option("--role <name>", "the file server, if there are several");
}

/** "a,b" as a list; "" and "none" are the empty one. */
export function commaList(text: string): string[] {
  return text === "none" ? [] : text.split(",").flatMap((item) => item.trim() || []);
}

/** All file servers, or the one of --role. */
export async function fileServersOf(client: ClusterClient, { role }: ServerOptions): Promise<FileServerView[]> {
  const all = await client.ask("share list");
  const found = all.filter((server) => role === undefined || same(server.role, role));
  if (role === undefined || found.length > 0) return found;
  throw invalid(
    "--role",
    `'${role}' is not a file server. ${all.length === 0 ? NO_FILE_SERVER : `There are: ${names(all)}`}`,
  );
}

const names = (servers: readonly FileServerView[]): string => servers.map(({ role }) => role).join(", ");

/** @param has picks among several, when --role is not given */
export async function chooseFileServer(
  client: ClusterClient,
  options: ServerOptions,
  has: (server: FileServerView) => boolean = () => true,
): Promise<FileServerView> {
  const all = await fileServersOf(client, options);
  if (all.length === 0) throw invalid("--role", `there is no file server. ${NO_FILE_SERVER}`);
  const [found = all[0]!, ...others] = all.filter(has);
  if (others.length > 0) throw invalid("--role", `specify which file server: ${names([found, ...others])}`);
  return found;
}

/** Sends the command, and waits until the server has applied it. @returns null for --dry-run */
export async function changeFileServer(
  client: ClusterClient,
  command: Command & { readonly role: string },
  options: ServerOptions,
): Promise<FileServerView | null> {
  const limitMs = timeoutMs(options);
  const { plan } = await client.command(command, { dryRun: options.dryRun === true, timeoutMs: limitMs });
  if (options.dryRun === true) return (printPlan(options, plan!), null);
  const ask = (): Promise<FileServerView> => chooseFileServer(client, { role: command.role });
  const isDone = ({ isCurrent, nodes }: FileServerView): boolean =>
    isCurrent || nodes.length === 0 || options.wait === false;
  const server = await until(ask, isDone, limitMs).catch((error: unknown) => {
    if (!(error instanceof MusterError) || error.code !== "MUSTER_TIMEOUT") throw error;
    const what = `The change is stored, but file server '${command.role}' has not confirmed it.`;
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what, command: `muster why ${quoteWord(command.role)}` });
  });
  if (server.nodes.length === 0) talk(`File server '${server.role}' is not online. The change applies at its start.`);
  return server;
}
