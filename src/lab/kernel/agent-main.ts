import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { createServer } from "node:net";
import type { Socket } from "node:net";
import { sendSignal } from "../processes.ts";
import { AGENT, forward, receive, send } from "./wire.ts";
import type { Request } from "./wire.ts";

/** Runs in a host with its own kernel, and starts a program for each connection (`wire.ts`). */

/** A program in the background may hold the output open for ever. */
const OUTPUT_AFTER_EXIT_MS = 500;

function start(socket: Socket, { argv, environment }: Request): ChildProcessWithoutNullStreams {
  const child = spawn("nsenter", ["--net=/proc/1/ns/net", "--", ...argv], { env: environment, detached: true });
  const finish = (): void => {
    send(socket, "exit", String(child.signalCode ?? child.exitCode));
    socket.end();
  };
  forward(child.stdout, socket, "output");
  forward(child.stderr, socket, "errors");
  child.stdin.on("error", () => {});
  child.on("error", () => socket.destroy());
  child.once("exit", () => setTimeout(finish, OUTPUT_AFTER_EXIT_MS));
  child.once("close", finish);
  // The relay was killed, for example at a time limit.
  socket.once("close", () => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      sendSignal(-child.pid, "SIGKILL");
  });
  return child;
}

createServer({ noDelay: true }, (socket) => {
  let child: ChildProcessWithoutNullStreams | undefined;
  socket.on("error", () => {});
  receive(socket, (kind, content) => {
    if (kind === "request") child = start(socket, JSON.parse(content.toString()) as Request);
    else if (kind === "signal") child?.kill(content.toString() as NodeJS.Signals);
    else if (content.length === 0) child?.stdin.end();
    else child?.stdin.write(content);
  });
}).listen(AGENT, () => process.stdout.write("muster-lab: ready\n"));
