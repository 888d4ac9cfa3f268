import { connect } from "node:net";
import { NFS_PORT } from "./ganesha-conf.ts";

/** The kernel accepts a connection even for a server that hangs, so each probe waits for an answer in the protocol. */

export const SMB_PORT = 445;
export const PROBE_LIMIT_MS = 10_000;

/** MS-SMB2 2.2.3: NEGOTIATE with the dialects 2.1 and 3.0, after the length that TCP needs and the header. */
function negotiateRequest(): Buffer {
  const request = Buffer.alloc(4 + 64 + 40);
  request.writeUInt32BE(request.length - 4);
  request.write("\xfeSMB\x40", 4, "latin1");
  const body = request.subarray(4 + 64);
  for (const [offset, value] of [
    [0, 36],
    [2, 2],
    [4, 1],
    [36, 0x2_10],
    [38, 0x3_00],
  ] as const)
    body.writeUInt16LE(value, offset);
  return request;
}

/** RFC 5531: one record with a call of procedure 0 of NFS version 4, without credentials. */
function nullCall(): Buffer {
  const words = [0x80_00_00_28, 1, 0, 2, 100_003, 4, 0, 0, 0, 0, 0];
  const request = Buffer.alloc(4 * words.length);
  for (const [at, word] of words.entries()) request.writeUInt32BE(word, 4 * at);
  return request;
}

/** @returns why it does not answer, as a clause; null = it does */
export const probeSmb = (address: string): Promise<string | null> => probe(address, SMB_PORT, negotiateRequest());
export const probeNfs = (address: string): Promise<string | null> => probe(address, NFS_PORT, nullCall());

function probe(host: string, port: number, request: Buffer): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROBE_LIMIT_MS }, () => socket.write(request));
    const finish = (problem: string | null): void => {
      socket.destroy();
      resolve(problem && `port ${port} of ${host} ${problem}`);
    };
    socket.once("data", () => finish(null));
    socket.once("timeout", () => finish(`does not answer within ${PROBE_LIMIT_MS / 1_000} s`));
    socket.once("error", (error: NodeJS.ErrnoException) => finish(`cannot be reached (${error.code})`));
    socket.once("close", () => finish("closes the connection"));
  });
}
