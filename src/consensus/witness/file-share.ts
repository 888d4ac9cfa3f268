import { randomUUID } from "node:crypto";
import { link, mkdir, open, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "../../platform/run.ts";
import type { RecordStore } from "./record-store.ts";

/**
 * File Share Witness (Windows: witnesses): a directory on a share that every node has mounted (NFS, SMB, or any other).
 * A record is a file that comes to be with its whole content and never changes: it is written under another name first
 * and linked to its own, which fails where there is one. A share without hard links gets it by exclusive creation.
 *
 * @param directory of this cluster and this configuration of the witness on the share
 */
export function fileShareStore(share: string, directory: string): RecordStore {
  const place = join(share, directory);
  return {
    // A share that hangs holds a thread of this process for each read.
    readsAtOnce: 1,
    list: async () => readdir(place).catch(ifMissing<readonly string[] | null>(null)),
    read: (name) => readFile(join(place, name), "utf8").catch(ifMissing<string | null>(null)),
    async create(name, content) {
      // The share itself must be there: a directory made where nothing is mounted would be another witness on each
      // node.
      if ((await readdir(share).catch(ifMissing(null))) === null)
        throw new Error(`there is no directory ${share}. Mount the share there on every node`);
      await mkdir(place, { recursive: true, mode: 0o700 });
      const temporary = join(place, `writing-${randomUUID()}`);
      await writeDurably(temporary, content, "wx");
      try {
        await link(temporary, join(place, name));
        return true;
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === "EEXIST") return await isOwn(join(place, name), content);
        if (code !== "EPERM" && code !== "ENOTSUP" && code !== "EOPNOTSUPP" && code !== "EMLINK") throw error;
        return await createExclusively(join(place, name), content);
      } finally {
        await rm(temporary, { force: true }).catch(() => undefined);
      }
    },
    remove: (name) => rm(join(place, name), { force: true }),
  };
}

/** Parameters: the share, and the file to create in it. */
const TRIAL_SCRIPT = `[ -d "$1" ] || { echo "there is no such directory" >&2; exit 1; }
trap 'rm -f -- "$2"' EXIT
dd if=/dev/null of="$2" conv=excl,fsync status=none`;
const TRIAL_LIMIT_MS = 60_000;

/**
 * Before it is configured: a directory that is not there, or that takes no file, would be a vote that is always
 * missing. A child process tries it. On a share that hangs, each attempt would hold one of Node's four threads for
 * files, and the node needs those for its own disk.
 *
 * @returns what is wrong; null = nothing
 */
export async function proveShare(share: string): Promise<string | null> {
  const trial = join(share, `muster-trial-${randomUUID()}`);
  const { code, errors } = await runTool("sh", ["-c", TRIAL_SCRIPT, "sh", share, trial], TRIAL_LIMIT_MS);
  return code === 0 ? null : errors;
}

async function createExclusively(path: string, content: string): Promise<boolean> {
  try {
    await writeDurably(path, content, "wx");
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

/**
 * A server that was asked twice, because its first answer was lost, reports that the name exists although this node
 * created it.
 */
async function isOwn(path: string, content: string): Promise<boolean> {
  return (await readFile(path, "utf8")) === content;
}

async function writeDurably(path: string, content: string, flags: string): Promise<void> {
  const file = await open(path, flags, 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
}

function ifMissing<Value>(value: Value): (error: unknown) => Value {
  return (error) => {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return value;
    throw error;
  };
}
