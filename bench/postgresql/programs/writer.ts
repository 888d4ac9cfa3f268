import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "pg";

/** writer.ts ADDRESS…: inserts numbers at all addresses, and prints each acknowledged one with its time. */

const PAUSE_MS = 50;
const CONNECT_LIMIT_MS = 300;
/** It gives the connection up. Cancelling the query would turn an unfinished wait into a success. */
const SILENCE_LIMIT_MS = 1_000;
const READ_ONLY = "25006";
let last = 0;

async function write(host: string, delayMs: number): Promise<never> {
  for (await sleep(delayMs); ; await sleep(PAUSE_MS)) {
    const limits = { connectionTimeoutMillis: CONNECT_LIMIT_MS, query_timeout: SILENCE_LIMIT_MS };
    const client = new Client({ host, user: "postgres", ssl: { rejectUnauthorized: false }, ...limits });
    client.on("error", () => undefined);
    try {
      for (await client.connect(); ; await sleep(PAUSE_MS)) {
        const number = ++last;
        await client.query("insert into ledger values ($1)", [number]).then(
          () => console.log(number, Date.now()),
          // A session with a replica stays, and writes as soon as that is promoted.
          (error: { code?: string }) => (error.code === READ_ONLY ? undefined : Promise.reject(error)),
        );
      }
    } catch {
      client.connection.stream.destroy();
    }
  }
}

// The second session of an address halves the time that is lost in an attempt to reach a silent host.
await Promise.all(process.argv.slice(2).flatMap((host) => [write(host, 0), write(host, CONNECT_LIMIT_MS / 2)]));
