import { readFileSync } from "node:fs";
import type { ClientConfig } from "pg";
import { parameterList, REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import type { ServerAddress } from "../../model/replicas/postgresql-sessions.ts";
import { serverText } from "../../model/replicas/postgresql-source.ts";
import type { Source } from "../../model/replicas/postgresql-source.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import { withinMs } from "../../platform/clock.ts";
import { PATIENCE_MS, QUERY_LIMIT_MS } from "./parts.ts";
import { TIMELINE } from "./primary.ts";
import type { Sighting, SourcePrimary } from "./rules/source.ts";
import type { Server } from "./server.ts";
import { bytesOf, isServerError, Session } from "./session.ts";
import type { SessionOptions } from "./session.ts";

/** The connections to the servers that a role follows. They only read, and need no right but REPLICATION. */

const READ = `select case when not pg_is_in_recovery() then json_build_object('kind', 'primary',
  'timeline', ${TIMELINE}, 'flushed', ${bytesOf("pg_current_wal_flush_lsn()")},
  'owner', pg_get_userbyid(10)) end as server`;

/** During a shutdown, a session can also just break off. */
const BROKEN_OFF = ["ECONNRESET", "EPIPE"];

export class SourceServers {
  readonly source: Source;
  readonly #password: string;
  readonly #own: Server | null;
  readonly #sessions: readonly Session[];
  /** By the position of their server: those that are not answered yet. */
  readonly #queries = new Map<number, Promise<Sighting>>();
  #closings = 0;

  /** @param own the member's server. At a standby site it has the key that the source's members have */
  constructor(source: Source, password: string, own?: Server) {
    this.source = source;
    this.#password = password;
    this.#own = own !== undefined && source.user === REPLICATION_USER && password === "" ? own : null;
    this.#sessions = source.servers.map((server) => this.#sessionAt(server, { database: source.database }));
  }

  /** In the order of the URL. Never throws. */
  ask(): Promise<Sighting[]> {
    const closings = this.#closings;
    const mayRepeat = (): boolean => closings === this.#closings;
    const askOne = (server: ServerAddress, at: number): Promise<Sighting> => {
      const name = serverText(server);
      // A new connection for each query would keep a busy server from ever answering.
      const query = this.#queries.getOrInsertComputed(at, () =>
        sight(this.#sessions[at]!, name, mayRepeat).finally(() => this.#queries.delete(at)),
      );
      const problem = `it did not answer within ${QUERY_LIMIT_MS / 1_000} s`;
      return withinMs(query, QUERY_LIMIT_MS, { name, kind: "unreachable", problem } as const);
    };
    return Promise.all(this.source.servers.map(askOne));
  }

  /** A new connection to a server that has been sighted. */
  session({ name }: Sighting, options: SessionOptions): Session {
    return this.#sessionAt(
      this.source.servers.find((one) => serverText(one) === name)!,
      options,
    );
  }

  /** For the receiver and for pg_basebackup. Each connects to whichever server is the primary then. */
  connection(name: string, passwordFile: string): string {
    const { servers, user, database, sslMode, rootCertificate } = this.source;
    const hosts = servers.map(({ host }) => host);
    if (this.#own !== null) return this.#own.files.connectionToPrimary(hosts, name, this.#own.admission);
    return parameterList({
      host: hosts.join(","),
      port: servers.map(({ port }) => port).join(","),
      user,
      dbname: database,
      passfile: passwordFile,
      target_session_attrs: "primary",
      application_name: name,
      sslmode: sslMode,
      ...(rootCertificate !== null && { sslrootcert: rootCertificate }),
      gssencmode: "disable",
      connect_timeout: String(PATIENCE_MS / 1_000),
    });
  }

  close(): void {
    this.#closings++;
    for (const session of this.#sessions) session.close();
  }

  #sessionAt(server: ServerAddress, options: SessionOptions): Session {
    const own = this.#own;
    if (own !== null) return new Session({ ...server, version: 0, admission: () => own.admission, ...options });
    const outside = { password: this.#password, tls: () => tlsOf(this.source) };
    return new Session({ ...server, version: 0, user: this.source.user, outside, ...options });
  }
}

function tlsOf({ sslMode, rootCertificate }: Source): ClientConfig["ssl"] {
  if (rootCertificate === null) return sslMode === "require" && { rejectUnauthorized: false };
  const ca = readFileSync(rootCertificate, "utf8");
  return sslMode === "verify-ca" ? { ca, checkServerIdentity: () => undefined } : { ca };
}

async function sight(session: Session, name: string, mayRepeat: () => boolean): Promise<Sighting> {
  try {
    const { server } = await session.row<{ server: SourcePrimary | null }>(READ, PATIENCE_MS);
    return { name, ...(server ?? { kind: "standby" }) };
  } catch (error) {
    const { code = "" } = error as { readonly code?: string };
    if (code === "ECONNREFUSED") return { name, kind: "stopped" };
    // Class 57: an operator has intervened.
    if (code.startsWith("57P") || BROKEN_OFF.includes(code)) return { name, kind: "changing" };
    if (isServerError(error)) return { name, kind: "refusing", problem: reasonOf(error) };
    // The library has no code for a connection that the server has closed, which a new one explains.
    return mayRepeat() ? sight(session, name, () => false) : { name, kind: "unreachable", problem: reasonOf(error) };
  }
}

export function primaryAmong(servers: readonly Sighting[]): (Sighting & SourcePrimary) | undefined {
  return servers.find((one) => one.kind === "primary");
}
