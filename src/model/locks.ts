/**
 * A role has one changer at a time: the procedure that holds its lock (docs/design/roles.md, "One changer for each
 * role").
 */

/** The core of the level below has no locks. */
export const LOCK_LEVEL = 8;

/**
 * What a lock keeps others from changing. Under "configuration", they can still start, stop and move the role. Under
 * "running" they cannot.
 */
export const LOCK_STRENGTHS = ["configuration", "running"] as const;
export type LockStrength = (typeof LOCK_STRENGTHS)[number];

/** What a command changes of the roles that it names or writes. With "none" it passes every lock. */
export type LockNeed = LockStrength | "none";

export function excludes(held: LockStrength, needed: LockNeed): boolean {
  return needed === "configuration" || (needed === "running" && held === "running");
}

export const SUBJECT_KINDS = ["role", "resource", "volume", "target"] as const;

/** An object to lock. One that does not exist yet is locked by its name. A backup target is only kept from removal. */
export interface LockSubject {
  readonly kind: (typeof SUBJECT_KINDS)[number];
  readonly name: string;
}

/** What a procedure locks before its first check. */
export interface DeclaredSubject {
  /** Of a server, the request may leave out the role, which is then the only one of its kind. */
  readonly kind: "role" | "resource" | "volume" | "file server" | "iSCSI server";
  /** The first of these fields that is given names it. */
  readonly fields: readonly string[];
  readonly lock: LockStrength;
}

export interface LockRecord {
  /** Random. It identifies one run of a procedure, and is also the token of its operation. */
  readonly token: string;
  /** Its name, such as "backup restore". */
  readonly procedure: string;
  /** The lock is released when this incarnation of the node leaves the view. */
  readonly node: string;
  readonly incarnation: number;
  readonly strength: LockStrength;
  readonly sinceWallMs: number;
}

export interface LockView extends Omit<LockRecord, "token" | "incarnation"> {
  /** The id of its operation; null = the procedure is short, and records none. @asType integer */
  readonly operation: number | null;
  /** Names the holder: "operation 7 (Restore the role 'db')". */
  readonly holder: string;
}

export function lockText({ holder, strength }: LockView): string {
  return `In use by ${holder}. Other changes${strength === "running" ? ", starts, stops and moves" : ""} wait for it.`;
}

/** The header with which a client asks the node to wait only briefly (RFC 7240), so that it can report the wait. */
export const BRIEF_WAIT = { prefer: "wait=1" } as const;

/**
 * Repeats a request that is sent with {@link BRIEF_WAIT}, for as long as it is refused because of a lock.
 *
 * @param onWait gets each such refusal. It throws to give up
 */
export async function untilUnlocked<Answer>(send: () => Promise<Answer>, onWait: (refusal: Error) => void) {
  for (;;)
    try {
      return await send();
    } catch (error) {
      if ((error as { readonly code?: string }).code !== "MUSTER_ROLE_BUSY") throw error;
      onWait(error as Error);
    }
}
