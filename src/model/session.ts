import type { Access } from "./states.ts";

/** Who looks at the console, and where else it answers. */
export interface SessionView {
  /** null = everything is allowed: root on a node, or the cluster's own token. */
  readonly user: string | null;
  /** The browser shows it with every request: there is nothing to log out of. */
  readonly isByCertificate?: boolean;
  readonly access: Access;
  /** Names of the roles that the user may operate; null = all. */
  readonly roles: readonly string[] | null;
  readonly cluster: string;
  /** The node that answers. */
  readonly node: string;
  /** All nodes are processes of one machine: it takes neither further nodes nor a witness. */
  readonly isOnOneMachine?: boolean;
  readonly addresses: readonly ConsoleAddress[];
}

export interface ConsoleAddress {
  /** null = the cluster's own address, which follows the node that answers there. */
  readonly node: string | null;
  readonly url: string;
}

/** A link that logs somebody in, once. */
export interface ConsoleLink {
  readonly url: string;
  readonly code: string;
  readonly untilWallMs: number;
}
