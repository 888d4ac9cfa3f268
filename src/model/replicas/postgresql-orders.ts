import type { ServerAddress } from "./postgresql-sessions.ts";
import type { Protection } from "./postgresql-settings.ts";
import type { SourceFacts } from "./postgresql-source.ts";

/** A running server, replicated or on a cluster disk, as its own node reaches it. */
export interface LocalServer {
  /** The system user that it runs as. */
  readonly user: string;
  readonly programs: string;
  readonly data: string;
  readonly socket: ServerAddress;
}

export interface UpgradeOrder {
  readonly server: LocalServer;
  readonly newPrograms: string;
  /** The settings of a replicated role, each as NAME=VALUE; null = the configuration is in the data directory. */
  readonly settings: readonly string[] | null;
}

/** The facts about a database that an upgrade needs. */
export interface DatabaseFacts {
  /** The superuser that initdb has created. */
  readonly owner: string;
  readonly bytes: number;
  readonly extensions: readonly string[];
  /** The names of the options that columns have, such as n_distinct. */
  readonly columnOptions: readonly string[];
  /** The tables that a subscription still copies. A node of release 0.6 does not report them. */
  readonly unsyncedTables?: readonly string[];
  readonly hasTablespaces: boolean;
  /** The replication slots of other programs. */
  readonly slots: readonly { readonly name: string; readonly isLogical: boolean; readonly isActive: boolean }[];
  readonly isArchiving: boolean;
}

export interface SourceLogin {
  /** A value of the property Source. */
  readonly source: string;
  readonly password: string;
}

/** What a node needs to follow a source. */
export interface FollowerNeeds extends SourceLogin {
  readonly programs: string;
  readonly version: number;
  readonly extensions: readonly string[];
  readonly locales: readonly string[];
  /** null = it has its copy already. */
  readonly space: { readonly directory: string; readonly bytes: number } | null;
}

/** The server of Debian's own tools that a member's data become. */
export interface DetachedServer {
  readonly user: string;
  readonly version: number;
  readonly port: number;
  /** The member's directory. */
  readonly directory: string;
  /** The new data directory. Its last part names the server. */
  readonly target: string;
}

/** The jobs of PostgreSQL that one node does for another (src/service/peers/jobs.ts). */
export interface PostgresqlOrders {
  /** @returns the password, and why a login with it at `address` has failed; null = it has not */
  createDatabase(order: {
    readonly server: LocalServer;
    readonly database: string;
    readonly user: string;
    readonly address: string | null;
  }): { readonly password: string; readonly refusal: string | null; readonly protection?: Protection };
  /** @returns the new password; null in a dry run, which only checks the user */
  resetPassword(order: {
    readonly server: LocalServer;
    readonly user: string;
    readonly isDryRun: boolean;
  }): string | null;
  /** The major version of the running server. */
  version(server: LocalServer): number;
  facts(server: LocalServer): DatabaseFacts;
  /** Fails if this node lacks the programs, an extension, a column option, or the space in the directory. */
  checkNode(order: {
    readonly programs: string;
    readonly version: number;
    readonly extensions: readonly string[];
    readonly columnOptions: readonly string[];
    /** null = it needs none. */
    readonly space: { readonly directory: string; readonly bytes: number } | null;
  }): null;
  /** `pg_upgrade --check`, while the server runs. @returns the milliseconds that it took */
  checkUpgrade(order: UpgradeOrder & { readonly owner: string }): number;
  /** For a stopped server on a cluster disk: makes a copy for the new version, beside `newData`. */
  upgradeCopy(order: UpgradeOrder & { readonly owner: string; readonly newData: string }): null;
  /** Renames that copy to `newData`, or removes it. A job that still works on it is stopped first. */
  settleCopy(order: { readonly newData: string; readonly isKept: boolean }): null;
  /** Rebuilds the statistics of the planner. */
  analyze(server: LocalServer): null;
  inspectSource(login: SourceLogin): SourceFacts;
  /** Fails if this node cannot log in to the source, or could not run its data. @returns its version of glibc */
  checkFollower(needs: FollowerNeeds): string;
  /** Checks the target, and gives it a configuration that does not start. It leaves the role alone. */
  prepareDetach(order: DetachedServer & { readonly isDryRun: boolean }): null;
  /** Moves the data of a stopped member to the target, and removes Muster's objects. It may be repeated. */
  detach(
    order: DetachedServer & {
      readonly settings: readonly string[];
      readonly accessRules: readonly string[];
      readonly userMaps: readonly string[];
      /** The key and the certificate as PEM. */
      readonly identity: string;
      /** false = it is used only if the server's configuration has none. */
      readonly isOwnIdentity: boolean;
    },
  ): null;
  /** Makes the data of a stopped member unable to start, without erasing them. */
  retireCopy(order: Pick<DetachedServer, "user" | "directory">): null;
  /** Starts the server, now and at every boot. */
  startDetached(server: DetachedServer): null;
}
