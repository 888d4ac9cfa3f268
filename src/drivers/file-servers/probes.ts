import { connect } from "node:net";
import { PROBE_LIMIT_MS } from "../../model/fault-times.ts";
import { HangTimer } from "../../platform/clock.ts";
import { NFS_PORT } from "./ganesha-conf.ts";

/** The kernel accepts a connection even for a server that hangs, so each probe waits for an answer in the protocol. */

export const SMB_PORT = 445;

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

const NFS_PROGRAM = 100_003;
const AUTH_SYS = [1, 20, 0, 0, 0, 0, 0];
const Procedure = { null: 0, compound: 1 };
const Operation = { lookup: 15, putRootHandle: 24 };
/** After the record mark and the header of a reply without a verifier. */
const COMPOUND_STATUS_OFFSET = 28;

/** RFC 5531: one record with a call to NFS version 4. @param name follows the arguments, padded to whole words */
function nfsCall(procedure: number, words: readonly number[], name = ""): Buffer {
  const all = [0, 1, 0, 2, NFS_PROGRAM, 4, procedure, ...AUTH_SYS, 0, 0, ...words];
  const request = Buffer.alloc(4 * (all.length + Math.ceil(name.length / 4)));
  for (const [at, word] of all.entries()) request.writeUInt32BE(word, 4 * at);
  request.write(name, 4 * all.length, "latin1");
  request.writeUInt32BE(2 ** 31 + request.length - 4);
  return request;
}

const problemOf = (answer: Buffer | string): string | null => (typeof answer === "string" ? answer : null);

/** @returns why it does not answer, as a clause; null = it does */
export const probeSmb = (address: string): Promise<string | null> =>
  exchange(address, SMB_PORT, negotiateRequest()).then(problemOf);

/** @returns why it does not answer, as a clause; null = it does */
export const probeNfs = (address: string): Promise<string | null> =>
  exchange(address, NFS_PORT, nfsCall(Procedure.null, [])).then(problemOf);

/** RFC 7530, 15.2: a lookup in the server's root. With minor version 0, that needs no session. */
export async function hasExport(address: string, name: string): Promise<boolean> {
  const words = [0, 0, 2, Operation.putRootHandle, Operation.lookup, name.length];
  const answer = await exchange(address, NFS_PORT, nfsCall(Procedure.compound, words, name));
  if (typeof answer === "string" || answer.length < COMPOUND_STATUS_OFFSET + 4) return false;
  return answer.readUInt32BE(COMPOUND_STATUS_OFFSET) === 0;
}

/** @returns the first bytes of the answer, or why there is none, as a clause */
function exchange(host: string, port: number, request: Buffer): Promise<Buffer | string> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, localAddress: host }, () => socket.write(request));
    const finish = (answer: Buffer | string): void => {
      timer.stop();
      socket.destroy();
      resolve(typeof answer === "string" ? `port ${port} of ${host} ${answer}` : answer);
    };
    socket.once("data", finish);
    const timer = new HangTimer(() => finish(`does not answer within ${PROBE_LIMIT_MS / 1_000} s`), PROBE_LIMIT_MS);
    socket.once("error", (error: NodeJS.ErrnoException) => finish(`cannot be reached (${error.code})`));
    socket.once("close", () => finish("closes the connection"));
  });
}
