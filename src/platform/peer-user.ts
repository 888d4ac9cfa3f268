import { execFile } from "node:child_process";
import type { Socket } from "node:net";
import { promisify } from "node:util";
import koffi from "koffi";

/** Identifies the peer of a Unix socket. The kernel provides the identity, so it cannot be forged. */

const SOL_SOCKET = 1;
const SO_PEERCRED = 17;
/** struct ucred: process, user, group. */
const UCRED_BYTES = 12;
const USER_OFFSET = 4;
const LOOK_UP_LIMIT_MS = 2_000;

type GetOption = (descriptor: number, level: number, name: number, value: Buffer, length: number[]) => number;
let getOption: GetOption | null = null;

/** Login name of the user whose program connected; null = it cannot be determined. */
export async function peerUser(socket: Socket): Promise<string | null> {
  const id = peerUserId(socket);
  if (id === null) return null;
  if (id === 0) return "root";
  try {
    // This queries the machine's user database, which must not block here.
    const { stdout } = await promisify(execFile)("getent", ["passwd", String(id)], { timeout: LOOK_UP_LIMIT_MS });
    return stdout.split(":")[0] || null;
  } catch {
    return null;
  }
}

function peerUserId(socket: Socket): number | null {
  // Node has no call for it, and no other way to the descriptor.
  const descriptor = (socket as unknown as { readonly _handle?: { readonly fd?: number } })._handle?.fd ?? -1;
  if (descriptor < 0) return null;
  getOption ??= koffi
    .load(null)
    .func(
      "int getsockopt(int descriptor, int level, int name, _Out_ void *value, _Inout_ uint32_t *length)",
    ) as GetOption;
  const credentials = Buffer.alloc(UCRED_BYTES);
  const failed = getOption(descriptor, SOL_SOCKET, SO_PEERCRED, credentials, [UCRED_BYTES]) !== 0;
  return failed ? null : credentials.readUInt32LE(USER_OFFSET);
}
