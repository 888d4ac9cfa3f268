import type { Access } from "../states.ts";

/** The user of the console, and the other addresses that serve it. */
export interface SessionView {
  /** The name of the user; null = everything is allowed: root on a node, or the cluster's own token. */
  readonly user: string | null;
  /** The browser shows it with every request: there is nothing to log out of. */
  readonly isByCertificate?: boolean;
  /** The user has logged in with a password, and so can have a second factor. */
  readonly isByPassword?: boolean;
  /** Absent = the user has no second factor. */
  readonly recoveryCodesLeft?: number | undefined;
  readonly access: Access;
  /** Names of the roles that the user may operate; null = all. */
  readonly roles: readonly string[] | null;
  /** The responding node is also a load balancing host. */
  readonly isBalancing?: boolean;
  readonly cluster: string;
  /** The node that answers. */
  readonly node: string;
  /** All nodes are processes of one machine: it takes neither further nodes nor a witness. */
  readonly isOnOneMachine?: boolean;
  readonly addresses: readonly ConsoleAddress[];
}

export interface ConsoleAddress {
  /** The node with this address; null = the cluster's own address, which follows the node that answers there. */
  readonly node: string | null;
  readonly url: string;
}

/** A one-time login link. */
export interface ConsoleLink {
  readonly url: string;
  readonly code: string;
  readonly untilWallMs: number;
}

/**
 * One login of a browser. Its cookies, renewals, passes and links all carry it, so that logging out revokes them all.
 */
export interface BrowserLogin {
  readonly id: string;
  /** The name of the user, or "root". */
  readonly who: string;
  readonly sinceWallMs: number;
}

/** The revoked logins of one user. */
export interface RevokedLogins {
  readonly logins: readonly Omit<BrowserLogin, "who">[];
  /** Logins that began at or before this wall time are revoked too. */
  readonly throughWallMs: number;
}

const REVOKED_KEPT = 100;

/** The list stays bounded: when it is full, its oldest login is revoked by time, with all that are as old. */
export function withRevoked(revoked: RevokedLogins | undefined, { id, sinceWallMs }: BrowserLogin): RevokedLogins {
  const { logins = [], throughWallMs = 0 } = revoked ?? {};
  const all = [...logins, { id, sinceWallMs }].sort((left, right) => left.sinceWallMs - right.sinceWallMs);
  if (all.length <= REVOKED_KEPT) return { logins: all, throughWallMs };
  return { logins: all.slice(1), throughWallMs: Math.max(throughWallMs, all[0]!.sinceWallMs) };
}

export function isRevoked(revoked: RevokedLogins | undefined, login: BrowserLogin): boolean {
  return (
    revoked !== undefined &&
    (login.sinceWallMs <= revoked.throughWallMs || revoked.logins.some(({ id }) => id === login.id))
  );
}
