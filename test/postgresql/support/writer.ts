import { Client } from "pg";

/**
 * A client outside the cluster: writer.ts ADDRESSES PORT PASSWORD SESSIONS PAUSE-MS. Each session inserts one number
 * after the other, and prints the number and the time of each acknowledgement. An error means that the outcome is
 * unknown.
 */

const [hosts, port, password, sessions, pauseMs] = process.argv.slice(2);
const CONNECT_LIMIT_MS = 400;
const RETRY_MS = 50;
/** It gives the connection up. Cancelling the query would turn an unfinished wait into a success. */
const SILENCE_LIMIT_MS = 3_000;
let last = 0;

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function write(host: string): Promise<never> {
  for (; ; await sleep(RETRY_MS)) {
    const client = new Client({
      host,
      port: Number(port),
      user: "app",
      password,
      database: "postgres",
      ssl: { rejectUnauthorized: false },
      connectionTimeoutMillis: CONNECT_LIMIT_MS,
      query_timeout: SILENCE_LIMIT_MS,
    });
    client.on("error", () => undefined);
    try {
      await client.connect();
      for (; ; await sleep(Number(pauseMs))) {
        const number = ++last;
        await client.query("insert into ledger values ($1)", [number]);
        console.log(number, Date.now());
      }
    } catch (error) {
      console.error(String(error));
      client.connection.stream.destroy();
    }
  }
}

await Promise.all(hosts!.split(",").flatMap((host) => Array.from({ length: Number(sessions) }, () => write(host))));
