import { createConnection } from "node:net";

/** One question to a Unix socket, and its whole answer. */
export interface SocketCall {
  readonly method: string;
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly limitMs: number;
  readonly bytesMax: number;
}

export interface SocketAnswer {
  readonly status: number;
  readonly text: string;
}

const HEAD_END = "\r\n\r\n";

/**
 * Sends an HTTP/1.0 request and reads until the connection closes. Loading Node's own client costs as much CPU time as
 * starting Node, and a command makes only two or three requests.
 *
 * @throws Error of the connection; named TimeoutError when the answer is late; null when it is too long
 */
export function callSocket(socketPath: string, call: SocketCall): Promise<SocketAnswer | null> {
  const { method, target, body, limitMs, bytesMax } = call;
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    let bytes = 0;
    const socket = createConnection(socketPath);
    const limit = setTimeout(() => {
      const error = new Error(`no answer within ${limitMs} ms`);
      error.name = "TimeoutError";
      socket.destroy(error);
    }, limitMs);
    socket.on("error", reject);
    socket.on("close", () => clearTimeout(limit));
    socket.on("data", (part: Buffer) => {
      parts.push(part);
      bytes += part.length;
      if (bytes <= bytesMax) return;
      resolve(null);
      socket.destroy();
    });
    socket.on("end", () => {
      const answer = read(Buffer.concat(parts));
      if (answer === null) reject(new Error("the connection closed before the answer was complete"));
      else resolve(answer);
    });
    const content =
      body === undefined ? "" : `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`;
    const lines = Object.entries(call.headers ?? {}).map(([name, value]) => `${name}: ${value}\r\n`);
    socket.write(`${method} ${target} HTTP/1.0\r\nHost: localhost\r\n${lines.join("")}${content}\r\n${body ?? ""}`);
  });
}

/** @returns null when something of it is missing */
function read(answer: Buffer): SocketAnswer | null {
  const end = answer.indexOf(HEAD_END);
  if (end < 0) return null;
  const head = answer.toString("latin1", 0, end);
  const status = Number(/^HTTP\/1\.\d (\d{3})/.exec(head)?.[1]);
  const length = /^content-length: *(\d+)/im.exec(head)?.[1];
  const text = answer.subarray(end + HEAD_END.length);
  if (!(status > 0) || (length !== undefined && text.length !== Number(length))) return null;
  return { status, text: text.toString("utf8") };
}
