import type { Socket } from "node:net";
import type { Client, ClientConfig, QueryConfig } from "pg";
import { REPLICATION_USER, sessionOptions } from "../../model/replicas/postgresql-sessions.ts";
import type { ServerAddress } from "../../model/replicas/postgresql-sessions.ts";
import { monotonicMs, TIMER_MAX_MS, withinMs } from "../../platform/clock.ts";
import { tlsOptionsOf } from "./certificates.ts";
import type { Keys } from "./certificates.ts";

/** These sessions poll. Only a superuser may set that. */
const OPTIONS = { log_statement: "none", log_min_duration_statement: "-1" };

/** PostgreSQL's default `authentication_timeout`. */
const LOGIN_LIMIT_MS = 60_000;

export interface Endpoint extends ServerAddress {
  /** The major version of the server. */
  readonly version: number;
  /** Default: postgres. */
  readonly database?: string;
  /** The role's present keys; absent = it is a socket. */
  readonly admission?: () => Keys;
  /** Default: Muster's own role. A function is asked for each connection. */
  readonly user?: string | (() => string | null);
  /** For a server outside the cluster, where the user need not be a superuser. */
  readonly outside?: { readonly password: string; readonly tls: () => ClientConfig["ssl"] };
  /** For the commands of the replication protocol. With a `database`, for the logical ones. */
  readonly isReplication?: true;
  /** Added to the limit of the first query, for a session that is closed if that is late. */
  readonly loginMs?: number;
}

export type SessionOptions = Pick<Endpoint, "database" | "isReplication" | "loginMs">;

/** A position in the log as an SQL number of bytes. */
export function bytesOf(expression: string): string {
  return `(${expression} - '0/0')::float8`;
}

/** Whether the server itself has sent the error, and so is alive. */
export function isServerError(error: unknown): boolean {
  return (error as { readonly severity?: unknown } | null)?.severity !== undefined;
}

interface Connection {
  readonly client: Client;
  readonly connected: Promise<unknown>;
  /** null = it has logged in. */
  loginSinceMs: number | null;
  /** The limit of a statement that the server has for this connection. */
  limitMs: number;
}

/**
 * A connection that is made when it is needed, and again after any error. One query at a time.
 *
 * A login that is late continues, and the next query uses it. Each new attempt would cost a busy server another
 * process, and so make all logins slower still.
 */
export class Session {
  readonly #endpoint: Endpoint;
  #connection: Connection | null = null;
  #interrupt: (() => void) | null = null;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** @throws Error of the server or the network, or if it is not answered in time, or is closed meanwhile */
  query<Row>(text: string, limitMs: number, values: readonly unknown[] = []): Promise<Row[]> {
    return this.#send({ text, values: [...values] }, limitMs);
  }

  /** The same for a query with one row. */
  async row<Row>(text: string, limitMs: number, values: readonly unknown[] = []): Promise<Row> {
    return (await this.query<Row>(text, limitMs, values))[0]!;
  }

  /**
   * The same for a query of the statistics views that is repeated. If Muster's role was dropped and created again, as
   * by the restore of a dump, these views hide their values from an older connection, without an error.
   *
   * @param name unique for this text: the server plans it only once
   */
  async poll<Row>(name: string, text: string, limitMs: number): Promise<Row> {
    const guarded = `select *, pg_has_role('pg_read_all_stats', 'usage') as "seesAll" from (${text}) as polled`;
    for (let attempt = 0; attempt < 2; attempt++) {
      const [row] = await this.#send<Row & { readonly seesAll: boolean }>({ name, text: guarded }, limitMs);
      if (row!.seesAll) return row!;
      this.close();
    }
    throw new Error(`the role ${REPLICATION_USER} may not read the statistics`);
  }

  /** A query that is under way fails at once. */
  close(): void {
    this.#interrupt?.();
    if (this.#connection !== null) this.#discard(this.#connection.client);
  }

  async #send<Row>(query: QueryConfig, limitMs: number): Promise<Row[]> {
    const { promise: interrupted, resolve } = Promise.withResolvers<"closed">();
    this.#interrupt = () => resolve("closed");
    const { Client } = await import("pg");
    const connection = (this.#connection ??= this.#connect(new Client(configOf(this.#endpoint, limitMs)), limitMs));
    const { client } = connection;
    let isAbandoned = false;
    const answer = connection.connected.then(async () => {
      if (isAbandoned) return "late" as const;
      if (connection.limitMs !== limitMs) await client.query(`set statement_timeout = ${serverLimitMs(limitMs)}`);
      connection.limitMs = limitMs;
      return client.query(query);
    });
    const waitMs = limitMs + (connection.loginSinceMs === null ? 0 : (this.#endpoint.loginMs ?? 0));
    const result = await withinMs(Promise.race([answer, interrupted]), waitMs, "late" as const).catch(
      (error: unknown) => {
        this.#discard(client);
        throw error;
      },
    );
    if (typeof result === "object") return result.rows as Row[];
    isAbandoned = true;
    if (result === "closed" || !isLoggingIn(connection)) this.#discard(client);
    throw new Error(result === "late" ? `it did not answer within ${waitMs / 1_000} s` : "the connection was closed");
  }

  #connect(client: Client, limitMs: number): Connection {
    client.on("error", () => this.#discard(client));
    const connection: Connection = { client, connected: client.connect(), loginSinceMs: monotonicMs(), limitMs };
    connection.connected.then(
      () => (connection.loginSinceMs = null),
      () => this.#discard(client),
    );
    return connection;
  }

  #discard(client: Client): void {
    if (this.#connection?.client === client) this.#connection = null;
    client.end().catch(() => undefined);
    // An orderly end waits for a peer that may be gone.
    client.connection.stream.destroy();
  }
}

/** The server's machine has accepted the connection. A new attempt reaches a machine that was away sooner. */
function isLoggingIn({ client, loginSinceMs }: Connection): boolean {
  const { connecting } = client.connection.stream as Socket;
  return loginSinceMs !== null && !connecting && monotonicMs() - loginSinceMs < LOGIN_LIMIT_MS;
}

/** A query that waits for a lock keeps its connection after Muster has given it up. So the server cancels it too. */
function serverLimitMs(limitMs: number): number {
  return Math.min(limitMs + 500, TIMER_MAX_MS);
}

function configOf(endpoint: Endpoint, limitMs: number): ClientConfig {
  const { host, port, version, user, database = "postgres", admission, isReplication, outside } = endpoint;
  return {
    host,
    port,
    user: (typeof user === "function" ? user() : user) ?? REPLICATION_USER,
    database,
    application_name: "muster",
    options: sessionOptions(version, {
      ...(outside === undefined && OPTIONS),
      statement_timeout: String(serverLimitMs(limitMs)),
    }),
    ssl: outside?.tls() ?? (admission === undefined ? false : tlsOptionsOf(admission())),
    // Without a value, the library would take a password from the environment.
    ...(outside && { password: () => outside.password }),
    ...(isReplication && { replication: endpoint.database === undefined ? "true" : "database" }),
  };
}
