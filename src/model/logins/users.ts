import { invalid } from "../errors.ts";
import type { MusterError } from "../errors.ts";
import type { Access } from "../states.ts";

/** The refusal of a list of roles that would look like a limit, and be none. */
export function ignoredRoles(field: string, access: Access): MusterError {
  const effect = `${access.toLowerCase()} access is to the whole cluster`;
  return invalid(
    field,
    `a list of roles applies only to operate access, and ${effect}. Leave it out, or choose operate`,
  );
}

/** A user who may use the cluster without being root on a node. */
export interface UserView {
  readonly id: string;
  readonly name: string;
  readonly access: Access;
  /** Names of the roles that the user may operate; null = all. */
  readonly roles: readonly string[] | null;
  /** Wall time in ms; null = the user has no token. */
  readonly tokenUntilMs: number | null;
  readonly certificate: string | null;
  readonly login: string | null;
  readonly hasPassword: boolean;
  /** The realm and the group whose members have these rights; null = it is a local user. */
  readonly realm: string | null;
  readonly membersOf: string | null;
}
