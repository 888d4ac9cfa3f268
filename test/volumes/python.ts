import { createInterface } from "node:readline";
import type { LabHost } from "../../src/lab/lab.ts";

const SCRIPT = `
import errno, fcntl, mmap, os, sqlite3, struct, sys
for line in sys.stdin:
    try: print(eval(line))
    except OSError as error: print(errno.errorcode[error.errno])
    except Exception as error: print(repr(error))`;

/** Runs one line, and gives its value or the name of its error; "undefined" = the process has exited. */
export type Python = (line: string) => Promise<string>;

/** Starts a Python that has the file open as `f`. It exits with its host. */
export async function openIn(host: LabHost, path: string, flags = "0"): Promise<Python> {
  const child = host.spawn(["python3", "-uc", SCRIPT], { stdio: ["pipe", "pipe", "inherit"] });
  child.stdin!.on("error", () => undefined);
  const lines = createInterface(child.stdout!)[Symbol.asyncIterator]();
  const python: Python = async (line) => {
    child.stdin!.write(`${line}\n`);
    return String((await lines.next()).value);
  };
  const answer = await python(`(f := os.open('${path}', os.O_RDWR | os.O_CREAT | ${flags}))`);
  if (!/^\d+$/.test(answer)) throw new Error(`${path} cannot be opened on ${host.name}: ${answer}`);
  return python;
}

export const LOCKS = {
  flock: "fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)",
  fcntl: "fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)",
  OFD: "fcntl.fcntl(f, fcntl.F_OFD_SETLK, struct.pack('hhqqi', fcntl.F_WRLCK, 0, 0, 0, 0)) and None",
};
