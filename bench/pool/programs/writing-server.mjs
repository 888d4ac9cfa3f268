import { open } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

/** The server of the failover benchmark. It listens once its disk has taken a write, and keeps writing. PORT FILE */
const WRITE_EVERY_MS = 100;

const file = await open(process.argv[3], "as");
await file.write(`${Date.now()}\n`);
await import("../../failover/programs/server.mjs");
for (;;) {
  await sleep(WRITE_EVERY_MS);
  await file.write(`${Date.now()}\n`);
}
