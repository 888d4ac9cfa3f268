import { chmodSync } from "node:fs";
import { mountsOn } from "../drivers/storage/mounts.ts";
import { requireFileSystem, whyNoClient } from "../drivers/storage/volumes/cephfs/engine.ts";
import { namesOf } from "../drivers/storage/volumes/nfs/names.ts";
import type { NfsNames } from "../drivers/storage/volumes/nfs/names.ts";
import {
  drainServer,
  isServing,
  prepareServer,
  stopCommand,
  whyNoServer,
} from "../drivers/storage/volumes/nfs/server.ts";
import { invalid } from "../model/errors.ts";
import { checkCephFileSystem } from "../model/storage/cephfs.ts";
import { PHYSICAL_DISK } from "../model/storage/disks.ts";
import { checkVolumeName, COORDINATOR_ROOT, VOLUME_SERVER, volumeSpecOf } from "../model/storage/volumes.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { ResourceContext } from "../monitor/resource-type.ts";
import { sleepMs } from "../platform/clock.ts";
import { runTool, TOOL_PATH } from "../platform/run.ts";
import { text } from "./application-place.ts";
import { builtIn } from "./built-in.ts";

const POLL_MS = 20;
/** The threads of the server may be waiting for a disk that is lost, until that fails their requests. */
const STOP_LIMIT_MS = 60_000;
const environment = { PATH: TOOL_PATH, LC_ALL: "C" };

/**
 * Volume Server: the NFS server of a shared volume. The service admits its clients (service/volumes/volumes.ts). With
 * CephFS that is all, so nothing runs here and the state is null.
 */
export const volumeServer = defineResourceType<NfsNames | null>({
  ...builtIn(VOLUME_SERVER),

  validate(values, { isGated }) {
    checkVolumeName(values["Volume"], "Volume");
    if (!isGated) throw invalid("Volume", "the nodes of this cluster share one machine, and need no volume");
    const { ceph } = volumeSpecOf(values);
    if (ceph !== undefined) checkCephFileSystem(ceph);
  },

  async whyNotHere(values, { isReadinessCheck }) {
    const { ceph } = volumeSpecOf(values);
    if (ceph === undefined) return whyNoServer();
    // Later, or if Ceph is too slow for this check, the mount of each node shows whether it reaches Ceph.
    if (isReadinessCheck || whyNoClient() !== null) return whyNoClient();
    return requireFileSystem(ceph).then(
      () => null,
      (error: Error) => error.message,
    );
  },

  open: ({ clusterId, values }) =>
    volumeSpecOf(values).engine === "nfs" ? namesOf(clusterId, text(values, "Volume")) : null,

  async online(context, names) {
    if (names === null) {
      const missing = whyNoClient();
      if (missing === null) return;
      throw new Error(missing);
    }
    const { path, number } = diskOf(context);
    const problem = (await whyNoServer()) ?? (isServing(names) ? await stop(names) : null);
    if (problem !== null) throw new Error(problem);
    if (path.startsWith(`${COORDINATOR_ROOT}/`)) chmodSync(COORDINATOR_ROOT, 0o700);
    const [command = "", ...args] = stopCommand(names);
    context.noteRemainder({ command, words: args, environment, limitMs: STOP_LIMIT_MS, goodCodes: [0] });
    const [program = "", ...rest] = prepareServer(names, path, number);
    const server = context.spawn(program, rest, { environment, isBare: true, currentDirectory: "/" });
    let failure: string | null = null;
    void server.exited.then(() => (failure = `its NFS server has exited: ${context.lastOutputLine() ?? "no output"}`));
    for (; !isServing(names); await sleepMs(POLL_MS)) {
      context.signal.throwIfAborted();
      if (failure !== null) throw new Error(failure);
    }
    void server.exited.then(() => context.signalFailure({ reason: failure!, isFinal: true }));
  },

  offline: (_context, names) => (names === null ? undefined : drainServer(names)),

  async clear(context, names) {
    if (names === null) return null;
    const left = await stop(names);
    if (left === null) context.noteRemainder(null);
    return left;
  },
});

/** The mount of the disk that it depends on. */
function diskOf({ providers }: ResourceContext): { readonly path: string; readonly number: string } {
  const disk = providers.find(({ resource }) => resource.type === PHYSICAL_DISK)?.resource;
  const path = disk === undefined ? null : text(disk.privateProperties, "MountPoint");
  const mount = path === null ? undefined : mountsOn(path).at(-1);
  if (mount === undefined) throw new Error("it depends on no cluster disk that is mounted. See: muster disk list");
  return mount;
}

/** @returns what is left, as a clause; null = nothing */
async function stop(names: NfsNames): Promise<string | null> {
  const [command = "", ...args] = stopCommand(names);
  const { code, errors } = await runTool(command, args, STOP_LIMIT_MS);
  return code === 0 ? null : `its NFS server has not stopped (${errors})`;
}
