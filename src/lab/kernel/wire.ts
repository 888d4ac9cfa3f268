import type { Socket } from "node:net";

/**
 * How a program is run in a host with its own kernel: a relay outside connects to the agent inside, sends a request,
 * and then carries the input, the output and the signals of that one program.
 */

/** On a link of its own, which faults do not touch and the programs of the host do not see. */
export const AGENT = { host: "169.254.77.2", port: 23 } as const;
export const RELAY_ADDRESS = "169.254.77.1";

/** Files in the chassis: the host's first script, the process number of its kernel, and the QMP socket of QEMU. */
export const CHASSIS = {
  init: "/run/muster-lab/init",
  processId: "/run/muster-lab/kernel",
  monitor: "/run/muster-lab/qmp",
} as const;

/** A network namespace in the host that has the agent and its link. The host's programs see only eth0, eth1, … */
export const WIRING = "muster-lab";

export interface Request {
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

/** An empty `input` closes the input. `exit` has an exit code or the name of a signal. */
const KINDS = ["request", "input", "signal", "output", "errors", "exit"] as const;
export type Kind = (typeof KINDS)[number];

const HEADER_BYTES = 5;

export function send(socket: Socket, kind: Kind, content: Buffer | string): void {
  const body = Buffer.from(content);
  const header = Buffer.alloc(HEADER_BYTES, KINDS.indexOf(kind));
  header.writeUInt32BE(body.length, 1);
  if (socket.writable) socket.write(Buffer.concat([header, body]));
}

/** Sends what a stream yields, no faster than the connection takes it. */
export function forward(stream: NodeJS.ReadableStream, socket: Socket, kind: Kind): void {
  stream.on("data", (piece: Buffer) => {
    send(socket, kind, piece);
    if (socket.writableNeedDrain) stream.pause();
  });
  for (const event of ["drain", "close"]) socket.on(event, () => stream.resume());
}

export function receive(socket: Socket, take: (kind: Kind, content: Buffer) => void): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (piece: Buffer) => {
    rest = Buffer.concat([rest, piece]);
    while (rest.length >= HEADER_BYTES && rest.length >= HEADER_BYTES + rest.readUInt32BE(1)) {
      const end = HEADER_BYTES + rest.readUInt32BE(1);
      take(KINDS[rest[0]!]!, rest.subarray(HEADER_BYTES, end));
      rest = rest.subarray(end);
    }
  });
}
