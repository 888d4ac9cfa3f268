import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { hostname } from "node:os";

/**
 * A program that takes its time to start and to stop, and keeps a journal. Arguments: the directory that all hosts
 * share, its name, and its port. The directory has the journal and the delays ("start-ms", "stop-ms").
 */
const [shared = "", name = "", port = ""] = process.argv.slice(2);
const note = (what: string): void => appendFileSync(`${shared}/${name}.journal`, `${what} ${hostname()}\n`);
const delayMs = (what: string): number => Number(readFileSync(`${shared}/${what}-ms`, "utf8"));

createServer((socket) => socket.destroy()).listen(Number(port), () => {
  writeFileSync(`/run/${name}.pid`, String(process.pid));
  rmSync(`/run/${name}.ready`, { force: true });
  note("started");
  const starting = setTimeout(() => writeFileSync(`/run/${name}.ready`, ""), delayMs("start"));
  process.on("SIGTERM", () => {
    clearTimeout(starting);
    rmSync(`/run/${name}.ready`, { force: true });
    setTimeout(() => {
      rmSync(`/run/${name}.pid`, { force: true });
      note(existsSync(process.env["NEEDS"] ?? "/") ? "stopped" : "lost-what-it-needs");
      process.exit(0);
    }, delayMs("stop"));
  });
});
