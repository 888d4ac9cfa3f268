import { getSystemErrorName } from "node:util";
import koffi from "koffi";
import { MusterError } from "../../model/errors.ts";

/** pipe2(2), which Node has no call for: what it makes for its children are sockets, which no program can reopen. */

const CLOSE_ON_EXEC = 0o2000000;

let call: ((descriptors: number[], flags: number) => number) | null = null;

/** @throws MusterError MUSTER_INTERNAL with the system's error */
export function openPipe(): { readonly reader: number; readonly writer: number } {
  call ??= koffi.load(null).func("int pipe2(_Out_ int *descriptors, int flags)") as (
    descriptors: number[],
    flags: number,
  ) => number;
  const descriptors = [-1, -1];
  if (call(descriptors, CLOSE_ON_EXEC) !== 0)
    throw new MusterError("MUSTER_INTERNAL", {
      problem: `a pipe cannot be opened: ${getSystemErrorName(-koffi.errno())}`,
    });
  const [reader = -1, writer = -1] = descriptors;
  return { reader, writer };
}
