import type { Client, ClientConfig } from "pg";
import { readCredential } from "../../model/replicas/credential.ts";
import { REPLICATION_USER, sessionOptions } from "../../model/replicas/postgresql-sessions.ts";
import type { ServerAddress } from "../../model/replicas/postgresql-sessions.ts";
import { withinMs } from "../../platform/clock.ts";

/** These sessions stay open, and poll. */
const OPTIONS = sessionOptions({ idle_session_timeout: "0", log_statement: "none", log_min_duration_statement: "-1" });

export interface Endpoint extends ServerAddress {
  /** The role's present Credential; absent = it is a socket. */
  readonly credential?: () => string;
  /** For the commands of the replication protocol. */
  readonly isReplication?: true;
}

/** A position in the log as an SQL number of bytes. */
export function bytesOf(expression: string): string {
  return `(${expression} - '0/0')::float8`;
}

/** @param text as the server writes it: 0/16B3748 */
export function parsePosition(text: string): number {
  const [high = "", low = ""] = text.split("/");
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

export function formatPosition(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 32).toString(16)}/${(bytes % 2 ** 32).toString(16)}`.toUpperCase();
}

/** Whether the server itself has sent the error, and so is alive. */
export function isServerError(error: unknown): boolean {
  return (error as { readonly severity?: unknown } | null)?.severity !== undefined;
}

interface Connection {
  readonly client: Client;
  readonly connected: Promise<unknown>;
}

/** A connection that is made when it is needed, and again after any error. One query at a time. */
export class Session {
  readonly #endpoint: Endpoint;
  #connection: Connection | null = null;
  #interrupt: (() => void) | null = null;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** @throws Error of the server or the network, or if it is not answered in time, or is closed meanwhile */
  async query<Row>(text: string, limitMs: number, values: readonly unknown[] = []): Promise<Row[]> {
    const { promise: interrupted, resolve } = Promise.withResolvers<"closed">();
    this.#interrupt = () => resolve("closed");
    const { Client } = await import("pg");
    const { client, connected } = (this.#connection ??= this.#connect(new Client(configOf(this.#endpoint))));
    const answer = connected.then(() => client.query(text, [...values]));
    try {
      const result = await withinMs(Promise.race([answer, interrupted]), limitMs, "late" as const);
      if (result === "closed") throw new Error("the connection was closed");
      if (result === "late") throw new Error(`it did not answer within ${limitMs / 1_000} s`);
      return result.rows as Row[];
    } catch (error) {
      this.#discard(client);
      throw error;
    }
  }

  /** The same for a query with one row. */
  async row<Row>(text: string, limitMs: number, values: readonly unknown[] = []): Promise<Row> {
    return (await this.query<Row>(text, limitMs, values))[0]!;
  }

  /** A query that is under way fails at once. */
  close(): void {
    this.#interrupt?.();
    if (this.#connection !== null) this.#discard(this.#connection.client);
  }

  #connect(client: Client): Connection {
    client.on("error", () => this.#discard(client));
    return { client, connected: client.connect() };
  }

  #discard(client: Client): void {
    if (this.#connection?.client === client) this.#connection = null;
    client.end().catch(() => undefined);
    // An orderly end waits for a peer that may be gone.
    client.connection.stream.destroy();
  }
}

function configOf({ host, port, credential, isReplication }: Endpoint): ClientConfig {
  const { identity, trusted } = readCredential(credential?.() ?? "");
  // All members have the same certificate, which names no address.
  const tls = { ca: trusted, cert: identity, key: identity, checkServerIdentity: () => undefined };
  return {
    host,
    port,
    user: REPLICATION_USER,
    database: "postgres",
    application_name: "muster",
    options: OPTIONS,
    ssl: credential === undefined ? false : tls,
    ...(isReplication && { replication: "true" }),
  };
}
