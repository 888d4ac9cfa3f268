import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** A user of this machine, from wherever the machine has its users. */
export interface SystemUser {
  readonly name: string;
  readonly userId: number;
  readonly groupId: number;
  readonly home: string;
  readonly shell: string;
}

const LOOKUP_LIMIT_MS = 10_000;
const NOT_FOUND = 2;

/**
 * @param user a name or a number
 * @returns null when there is no such user
 * @throws Error when the lookup fails
 */
export async function findUser(user: string): Promise<SystemUser | null> {
  let line: string;
  try {
    const { stdout } = await promisify(execFile)("getent", ["passwd", "--", user], { timeout: LOOKUP_LIMIT_MS });
    line = stdout.trim();
  } catch (error) {
    if ((error as { readonly code?: unknown }).code === NOT_FOUND) return null;
    throw new Error(`the user '${user}' cannot be looked up`, { cause: error });
  }
  const [name = "", , userId, groupId, , home = "/", shell = "/bin/sh"] = line.split(":");
  return { name, userId: Number(userId), groupId: Number(groupId), home, shell };
}
