import type { Command as Program } from "commander";
import { fileServersOf, NO_FILE_SERVER } from "../../model/file-servers/server-choice.ts";
import { asking, print } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table } from "../output.ts";
import { procedureCommands } from "../procedures.ts";
import { shareSessionCommands, withRole } from "./share-sessions.ts";
import type { ServerOptions } from "./share-sessions.ts";
import { shareUserCommands } from "./share-users.ts";

export function shareCommands(program: Program): void {
  const share = program.command("share").description("SMB and NFS shares of file servers, their users and clients");
  withRole(asking(share.command("list").description("list the shares of all file servers"))).action(listShares);
  shareUserCommands(share);
  procedureCommands(share);
  shareSessionCommands(share);
}

async function listShares(options: ServerOptions): Promise<void> {
  const servers = fileServersOf(await (await connect(options)).ask("share list"), options.role);
  const shares = servers.flatMap((server) => server.shares);
  const rows = shares.map((one) => [one.location, one.role, one.state, one.path, list(one.write), list(one.read)]);
  const reasons = shares.filter(({ state }) => state !== "Online").map(({ name, reason }) => `${name}: ${reason}`);
  const none =
    servers.length === 0
      ? `There is no file server. ${NO_FILE_SERVER}`
      : "There are no shares. To add one: muster share add NAME --write USERS";
  const heading = ["SHARE", "ROLE", "STATE", "PATH", "WRITE", "READ"];
  const text = (): string => (rows.length === 0 ? none : [table(heading, rows), ...reasons].join("\n"));
  print(options, shares, text, () => shares.map(({ name }) => name));
}
