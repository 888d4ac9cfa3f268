import { createServer } from "node:http";
import { demonstrationPage } from "./demonstration-page.ts";

/**
 * The role of the demonstration: a web server that reports where it runs. Browsers get a page, and other clients JSON.
 * Started by a resource monitor, which sets the MUSTER_ variables.
 */
const host = process.env["MUSTER_ADDRESS"] ?? "127.0.0.1";
const port = Number(process.env["PORT"] ?? 8080);
const node = process.env["MUSTER_NODE"] ?? "nowhere";
const started = Date.now();
let requests = 0;

const server = createServer((request, response) => {
  requests++;
  if (request.url === "/hang") {
    process.stdout.write("hangs on request: no more answers\n");
    for (;;);
  }
  if (request.url === "/crash") process.exit(1);
  response.setHeader("cache-control", "no-store");
  if (request.headers.accept?.includes("text/html") === true)
    return void response.setHeader("content-type", "text/html; charset=utf-8").end(demonstrationPage(node));
  response.setHeader("content-type", "application/json");
  response.end(`${JSON.stringify({ node, processId: process.pid, upMs: Date.now() - started, requests })}\n`);
});
server.on("error", (error) => {
  process.stdout.write(`cannot serve: ${error.message}\n`);
  process.exit(1);
});
server.listen(port, host, () => process.stdout.write(`serving http://${host}:${port}/ on ${node}\n`));
process.on("SIGTERM", () => process.exit(0));
