import { invalid, MusterError } from "../errors.ts";
import { same } from "../identifiers.ts";
import { ISCSI_TARGET_SERVER } from "../storage/iscsi.ts";
import type { IscsiTargetView } from "../storage/iscsi.ts";
import type { FileServerView, ShareView } from "./settings.ts";

/** The file servers and iSCSI Target Servers that --role selects, for lists and for procedures. */

export const NO_FILE_SERVER =
  "To create one: muster role create files --template file-server --disk DISK --address ADDRESS";

/** All file servers, or the one of this role. @throws MusterError if the role is none */
export function fileServersOf(all: readonly FileServerView[], role: string | undefined): FileServerView[] {
  const found = all.filter((server) => role === undefined || same(server.role, role));
  if (role === undefined || found.length > 0) return found;
  const others = all.length === 0 ? NO_FILE_SERVER : `There are: ${all.map((server) => server.role).join(", ")}`;
  throw invalid("--role", `'${role}' is not a file server. ${others}`);
}

/** The names of all roles with an iSCSI Target Server, or of the given one. @throws MusterError if there is none */
export function iscsiRolesOf(
  resources: readonly { readonly type: string; readonly group: string }[],
  given: string | undefined,
): string[] {
  const servers = resources.filter(({ type }) => type === ISCSI_TARGET_SERVER);
  const roles = servers.map(({ group }) => group).filter((role) => given === undefined || same(role, given));
  if (roles.length > 0) return roles;
  throw invalid(
    "--role",
    `${given === undefined ? "there is no" : `'${given}' is not an`} ${ISCSI_TARGET_SERVER}. To create one: ` +
      "muster role create san --template iscsi-target --disk DISK --address ADDRESS",
  );
}

/** @throws MusterError if there is no such share, or several file servers have one */
export function findShare(servers: readonly FileServerView[], name: string, role?: string): ShareView {
  const shares = servers.flatMap((server) => server.shares);
  const found = onlyOne(
    shares.filter((one) => same(one.name, name)),
    "role",
    role,
  );
  if (found === undefined) throw new MusterError("MUSTER_SHARE_NOT_FOUND", { name });
  return found;
}

/** @throws MusterError if there is no such target, or several servers have one */
export function findIscsiTarget(targets: readonly IscsiTargetView[], name: string, role?: string): IscsiTargetView {
  const found = onlyOne(
    targets.filter((one) => one.name === name),
    "group",
    role,
  );
  if (found === undefined) throw new MusterError("MUSTER_ISCSI_TARGET_NOT_FOUND", { name });
  return found;
}

function onlyOne<One extends { readonly role: string }>(
  all: readonly One[],
  field: string,
  role?: string,
): One | undefined {
  const found = all.filter((one) => role === undefined || same(one.role, role));
  if (found.length > 1) throw invalid(field, `specify which server: ${found.map((one) => one.role).join(", ")}`);
  return found[0];
}
