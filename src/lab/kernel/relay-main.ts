import { connect } from "node:net";
import { quoteWord } from "../../model/text/quote.ts";
import { AGENT, forward, receive, send } from "./wire.ts";
import type { Request } from "./wire.ts";

/** Stands outside for one program in a host with its own kernel (`wire.ts`). Its argument is the request. */

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR2"] as const;

/** The program gets a terminal in the host if the relay has one. */
function withTerminal(request: Request): Request {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return request;
  process.stdin.setRawMode(true);
  const { rows, columns } = process.stdout;
  const script = `stty rows ${rows} columns ${columns}; exec ${request.argv.map(quoteWord).join(" ")}`;
  return { ...request, argv: ["script", "--quiet", "--return", "--command", script, "/dev/null"] };
}

const socket = connect({ ...AGENT, noDelay: true });
send(socket, "request", JSON.stringify(withTerminal(JSON.parse(process.argv[2]!) as Request)));
forward(process.stdin, socket, "input");
process.stdin.on("end", () => send(socket, "input", ""));
for (const signal of SIGNALS) process.on(signal, () => send(socket, "signal", signal));

/** As ssh exits when it loses its host. */
let exit = "255";
socket.on("error", (error) => process.stderr.write(`muster lab: the host does not answer: ${error.message}\n`));
receive(socket, (kind, content) => {
  if (kind === "exit") exit = content.toString();
  else (kind === "output" ? process.stdout : process.stderr).write(content);
});
socket.on("close", () => {
  process.stdout.write("", () => {
    if (!exit.startsWith("SIG")) process.exit(Number(exit));
    if (process.stdin.isTTY) process.stdin.setRawMode(false);
    process.removeAllListeners(exit);
    process.kill(process.pid, exit);
    // Node ignores a few signals, such as SIGPIPE.
    process.exit(255);
  });
});
