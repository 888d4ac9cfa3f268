import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { constants, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pipeline } from "node:stream";
import type { Duplex } from "node:stream";
import type { Command as Program } from "commander";
import { invalid, notNow } from "../../model/errors.ts";
import { POSTGRESQL_PORT, POSTGRESQL_SERVER, programsOf } from "../../model/replicas/postgresql.ts";
import { argsAfterDashes, asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";

/** psql runs on this machine, so that its files, history and editor are the user's. Its socket leads to the server. */
export function psqlCommand(postgresql: Program): void {
  const psql = postgresql
    .command("psql")
    .argument("<role>")
    .argument("[argument...]", "after --: for psql, such as -d shop -f schema.sql")
    .usage("<role> [options] [-- ARGUMENT...]")
    .description("open a superuser's session on the primary, from any node");
  asking(psql).action((role: string, args: readonly string[], options: CommonOptions) => {
    if (args.length > (argsAfterDashes(psql)?.length ?? 0))
      throw invalid(args[0]!, "arguments of psql follow after --");
    return runPsql(role, args, options);
  });
}

async function runPsql(role: string, args: readonly string[], options: CommonOptions): Promise<void> {
  const client = await connect(options);
  const open = (): Promise<Duplex> => client.webSocket(`/v1/groups/${encodeURIComponent(role)}/postgresql/session`, {});
  // The first is opened now, so that a refusal is reported in Muster's words.
  const unused = [(await open()).on("error", () => undefined)];
  const { resources } = await client.ask("role show", role);
  const views = await Promise.all(resources.map((name) => client.ask("resource show", name)));
  const { type, privateProperties: values } = views.find(
    (one) => one.type === POSTGRESQL_SERVER || one.privateProperties["DatabaseServer"] === "postgresql",
  )!;
  const programs =
    type === POSTGRESQL_SERVER ? programsOf(values) : dirname(String(values["CommandLine"]).split(" ")[0]!);
  const directory = mkdtempSync(join(tmpdir(), "muster-psql-"));
  const peers = new Set<Duplex>(unused);
  // psql opens another connection to cancel a query, or to change the database.
  const server = createServer(async (socket) => {
    const peer =
      unused.pop() ?? (await open().catch((error: Error) => void process.stderr.write(`${error.message}\n`)));
    if (peer === undefined) return void socket.destroy();
    peers.add(peer);
    pipeline(socket, peer, socket, () => peer.destroy());
  });
  const ignore = (): void => undefined;
  process.on("SIGINT", ignore);
  try {
    await once(server.listen(join(directory, `.s.PGSQL.${POSTGRESQL_PORT}`)), "listening");
    const inherited = Object.entries(process.env).filter(([name]) => !/^PG(HOSTADDR|SERVICE)$/.test(name));
    const target = { PGHOST: directory, PGPORT: String(POSTGRESQL_PORT), PGUSER: String(values["User"] ?? "postgres") };
    const env = {
      PGDATABASE: "postgres",
      ...Object.fromEntries(inherited),
      ...target,
      PATH: `${programs}:${process.env["PATH"]}`,
    };
    const [code, signal] = await once(spawn("psql", args, { env, stdio: "inherit" }), "exit").catch(() => {
      throw notNow("This machine has no psql.", "apt install postgresql-client");
    });
    process.exitCode = code ?? 128 + constants.signals[signal as NodeJS.Signals];
  } finally {
    process.off("SIGINT", ignore);
    server.close();
    for (const peer of peers) peer.destroy();
    rmSync(directory, { recursive: true, force: true });
  }
}
