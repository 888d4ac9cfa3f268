import { createHash } from "node:crypto";
import { mkdirSync, readlinkSync, symlinkSync } from "node:fs";
import { VM_USER_IDS, VMS_DIRECTORY } from "../../model/vms/spec.ts";
import { findUser } from "../../platform/users.ts";

/** The ids that a VM's QEMU runs with. They need no account. They can open no disk, so nodes need not agree. */
export interface VmUser {
  readonly userId: number;
  readonly groupId: number;
}

/** One link for each id that is in use. Its target is the VM's UUID. */
export const CLAIMS = `${VMS_DIRECTORY}/users`;
const TRIES_MAX = 100;

/**
 * Finds ids that neither another VM nor an account has. A VM gets the same ones until its link is removed.
 *
 * @throws Error, as a clause
 */
export async function vmUser(uuid: string, claims = CLAIMS): Promise<VmUser> {
  const { first, count } = VM_USER_IDS;
  const start = createHash("sha256").update(uuid).digest().readUInt32BE();
  mkdirSync(claims, { recursive: true, mode: 0o700 });
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const id = first + ((start + tries) % count);
    if ((await findUser(String(id))) === null && claim(`${claims}/${id}`, uuid)) return { userId: id, groupId: id };
  }
  throw new Error(`no user id from ${first} to ${first + count - 1} is free for the machine`);
}

/** Creating a link is atomic, so monitors need no lock. */
function claim(path: string, uuid: string): boolean {
  try {
    symlinkSync(uuid, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    return readlinkSync(path) === uuid;
  }
}
