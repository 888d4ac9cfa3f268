import { once } from "node:events";
import { createServer } from "node:net";
import type { AddressInfo, Server, Socket } from "node:net";
import { pipeline } from "node:stream";
import type { Duplex } from "node:stream";
import type { Command as Program } from "commander";
import type { ClusterClient } from "../../../client/cluster-client.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import { muster } from "../../../model/text/quote.ts";
import { consolePath } from "../../../model/vms/paths.ts";
import { monotonicMs, sleepMs } from "../../../platform/clock.ts";
import { loopbackPeerUserId } from "../../../platform/loopback-peer.ts";
import { asking, print } from "../../common.ts";
import type { CommonOptions } from "../../common.ts";
import { connect } from "../../connect.ts";
import { printNote } from "../../output.ts";
import { withoutControlStrings } from "../../terminal-filter.ts";

/** Ctrl-], as in telnet and virsh. */
const ESCAPE = 0x1d;
/** After a migration the source closes the console a moment before or after the target has it. */
const FOLLOW_MS = 5_000;
const RETRY_MS = 200;

type ConsoleOptions = CommonOptions & { readonly vnc?: boolean; readonly listen?: string };

export function consoleCommand(vm: Program): void {
  asking(vm.command("console").argument("<name>").description("Connect to its serial console; Ctrl-] leaves it"))
    .option("--vnc", "instead, offer its screen to one VNC viewer that you run on this machine")
    .option("--listen <port|path>", "with --vnc: a port of 127.0.0.1 or a Unix socket; default: any free port")
    .action(async (name: string, options: ConsoleOptions) => {
      if (options.listen !== undefined && options.vnc !== true) throw invalid("--listen", "it requires --vnc");
      const client = await connect(options);
      await (options.vnc === true ? relayScreen(client, name, options) : useSerialPort(client, name));
    });
}

async function useSerialPort(client: ClusterClient, name: string): Promise<void> {
  const open = (): Promise<Duplex> => client.webSocket(consolePath(name, "serial"));
  let guest: Duplex | null = await open();
  const left = new AbortController();
  const leave = (): void => {
    left.abort();
    guest?.end();
  };
  printNote(`Connected to '${name}'. Press Enter for a prompt, and Ctrl-] to leave.`);
  const { stdin, stdout } = process;
  const screen = stdout.isTTY ? withoutControlStrings() : stdout;
  if (screen !== stdout) screen.pipe(stdout);
  if (stdin.isTTY) stdin.setRawMode(true);
  stdin.on("end", leave).on("data", (keys: Buffer) => {
    const at = keys.indexOf(ESCAPE);
    if (guest?.writable === true && !guest.write(at < 0 ? keys : keys.subarray(0, at))) stdin.pause();
    if (at >= 0) leave();
  });
  try {
    while (guest !== null) {
      const stream: Duplex = guest;
      stdin.resume();
      stream
        .on("drain", () => stdin.resume())
        .on("error", () => undefined)
        .pipe(screen, { end: false });
      await new Promise((resolve) => stream.on("close", resolve));
      guest = await reopen(open, left.signal);
      if (left.signal.aborted) guest?.end();
    }
  } finally {
    if (stdin.isTTY) stdin.setRawMode(false);
    stdin.destroy();
  }
  printNote(left.signal.aborted ? "" : `\nThe console was closed. See: ${muster`vm show ${name}`}`);
}

/** @returns null if the user has left, or the VM has stopped */
async function reopen(open: () => Promise<Duplex>, left: AbortSignal): Promise<Duplex | null> {
  for (const untilMs = monotonicMs() + FOLLOW_MS; !left.aborted && monotonicMs() < untilMs;) {
    await sleepMs(RETRY_MS);
    const guest = await open().catch(() => null);
    if (guest !== null) return guest;
  }
  return null;
}

/**
 * Any user of this machine can connect to a port. The others are refused, and cannot use up the one connection. Under
 * sudo, the viewer runs on the desktop of the user who called that.
 */
export function firstOwnConnection(server: Server): Promise<Socket> {
  const own = process.getuid!();
  const admitted = [own, ...(own === 0 && process.env["SUDO_UID"] ? [Number(process.env["SUDO_UID"])] : [])];
  const { promise, resolve } = Promise.withResolvers<Socket>();
  const admit = async (socket: Socket): Promise<void> => {
    socket.on("error", () => socket.destroy());
    // A Unix socket is protected by its mode.
    const user = typeof server.address() === "string" ? own : await loopbackPeerUserId(socket);
    if (!server.listening || user === null || !admitted.includes(user)) {
      if (server.listening && user !== null) printNote(`Refused a connection of the user with the id ${user}.`);
      return void socket.destroy();
    }
    server.close();
    resolve(socket);
  };
  server.on("connection", (socket) => void admit(socket));
  return promise;
}

async function relayScreen(client: ClusterClient, name: string, options: ConsoleOptions): Promise<void> {
  const { listen = "0" } = options;
  const isPort = /^\d+$/.test(listen);
  const open = (): Promise<Duplex> => client.webSocket(consolePath(name, "vnc"));
  (await open()).destroy();
  const server = createServer();
  try {
    process.umask(0o077);
    await once(server.listen(isPort ? { host: "127.0.0.1", port: Number(listen) } : { path: listen }), "listening");
  } catch (error) {
    throw invalid("--listen", (error as Error).message);
  }
  const address = isPort ? `127.0.0.1:${(server.address() as AddressInfo).port}` : listen;
  print(options, { name, address }, () => address);
  printNote(`Waiting for one viewer, such as: vncviewer ${address.replace(/:(?=\d+$)/, "::")}`);
  const viewer = await firstOwnConnection(server);
  const guest = await open().catch((error: unknown) => {
    viewer.destroy();
    throw MusterError.from(error);
  });
  await new Promise((resolve) => pipeline(viewer, guest, viewer, resolve));
}
