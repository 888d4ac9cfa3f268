import { invalid } from "../model/errors.ts";
import type { FileServerView } from "../model/file-servers.ts";
import { same } from "../model/identifiers.ts";
import { ISCSI_TARGET_SERVER } from "../model/iscsi.ts";
import type { Asker } from "./queries.ts";

/** The file servers and iSCSI Target Servers that --role selects, for lists and for procedures. */

export const NO_FILE_SERVER =
  "To create one: muster role create files --template file-server --disk DISK --address ADDRESS";

/** All file servers, or the one of this role. @throws MusterError if the role is none */
export async function fileServersOf(client: Asker, role: string | undefined): Promise<FileServerView[]> {
  const all = await client.ask("share list");
  const found = all.filter((server) => role === undefined || same(server.role, role));
  if (role === undefined || found.length > 0) return found;
  const others = all.length === 0 ? NO_FILE_SERVER : `There are: ${all.map((server) => server.role).join(", ")}`;
  throw invalid("--role", `'${role}' is not a file server. ${others}`);
}

/** The names of all roles with an iSCSI Target Server, or of the given one. @throws MusterError if there is none */
export async function iscsiRolesOf(client: Asker, given: string | undefined): Promise<string[]> {
  const servers = (await client.ask("resource list")).filter(({ type }) => type === ISCSI_TARGET_SERVER);
  const roles = servers.map(({ group }) => group).filter((role) => given === undefined || same(role, given));
  if (roles.length > 0) return roles;
  throw invalid(
    "--role",
    `${given === undefined ? "there is no" : `'${given}' is not an`} ${ISCSI_TARGET_SERVER}. To create one: ` +
      "muster role create san --template iscsi-target --disk DISK --address ADDRESS",
  );
}
