import { chmodSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import type { TestContext } from "node:test";
import { run, script } from "../../../src/drivers/backups/programs.ts";
import type { LocalServer } from "../../../src/model/replicas/postgresql-orders.ts";

const NEVER = new AbortController().signal;
const PORT = 5_544;

/** A real PostgreSQL without a cluster. It listens only on a socket in its own directory. Needs root. */
export class PlainServer {
  readonly top = mkdtempSync(`${tmpdir()}/muster-pg-`);
  programs: string;
  data = `${this.top}/data`;

  private constructor(t: TestContext, programs: string) {
    this.programs = programs;
    chmodSync(this.top, 0o777);
    t.after(async () => {
      await this.stop("immediate").catch(() => undefined);
      await run({ command: ["rm", "-rf", this.top] }, NEVER);
    });
  }

  /** @param settings lines of postgresql.conf @param options of initdb */
  static async create(t: TestContext, programs: string, settings = "", options = ""): Promise<PlainServer> {
    const server = new PlainServer(t, programs);
    await server.sh(`initdb --no-sync --locale=C.UTF-8 --auth=trust ${options} data`);
    await server.start(`fsync = off\nwal_retrieve_retry_interval = 100ms\n${settings}`);
    return server;
  }

  get local(): LocalServer {
    return { user: "postgres", programs: this.programs, data: this.data, socket: { host: this.top, port: PORT } };
  }

  /** For libpq, without a database. */
  get address(): string {
    return `host=${this.top} port=${PORT} user=postgres`;
  }

  /** Runs bash as the server's user, in the top directory. */
  async sh(text: string, ...args: string[]): Promise<string> {
    const command = script(`PATH=${this.programs}:$PATH; ${text}`, ...args);
    return (await run({ command, user: "postgres", directory: this.top }, NEVER)).trim();
  }

  /** Each statement is a transaction of its own. */
  sql(statements: string, database = "postgres"): Promise<string> {
    return this.sh('PGDATABASE=$2 psql -XAtq -v ON_ERROR_STOP=1 -d "$1" <<< "$3"', this.address, database, statements);
  }

  async start(settings = ""): Promise<void> {
    const place = `listen_addresses = ''\nunix_socket_directories = '${this.top}'\nport = ${PORT}`;
    const text =
      'printf "%s\\n" "$2" >> "$1/postgresql.conf"; pg_ctl start -s -D "$1" -l log || { cat log >&2; exit 1; }';
    await this.sh(text, this.data, `${place}\n${settings}`);
  }

  async stop(mode = "fast"): Promise<void> {
    await this.sh('pg_ctl stop -s -m "$2" -D "$1"', this.data, mode);
  }
}
