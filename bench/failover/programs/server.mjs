import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { hostname, uptime } from "node:os";

/**
 * The program of the role, the same for every contender: a small HTTP server that reports its node. From its second
 * answer on, it also reports how long its own start took: from the fork until it listened, and its first answer. PORT
 */
const [port = ""] = process.argv.slice(2);
/** In /proc/PID/stat, behind the name. */
const START_FIELD = 19;
const TICK_MS = 10;
const who = `${hostname()} ${process.pid}`;
let [listenedMs, askedMs, startMs] = [0, 0, 0];

createServer((_, response) => response.end(`${who} ${startMs}`, () => (startMs ||= ownStartMs())))
  .prependOnceListener("connection", () => (askedMs = performance.now()))
  .listen(Number(port), "0.0.0.0", () => (listenedMs = performance.now()));

function ownStartMs() {
  const [ageMs, waitedMs] = [uptime() * 1_000, askedMs - listenedMs];
  const forkedMs = Number(readFileSync("/proc/self/stat", "latin1").split(") ")[1].split(" ")[START_FIELD]) * TICK_MS;
  return Math.round(ageMs - forkedMs - waitedMs);
}
