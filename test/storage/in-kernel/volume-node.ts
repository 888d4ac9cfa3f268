import { spawn } from "node:child_process";
import { restore } from "../../../src/core/index.ts";
import type { ClusterState } from "../../../src/core/index.ts";
import type { Effect } from "../../../src/model/inputs.ts";
import type { VolumesReport } from "../../../src/model/storage/volumes.ts";
import { privateValuesOf } from "../../../src/monitor/resource-type.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { volumeAccess } from "../../../src/resources/volume-access.ts";
import { volumeServer } from "../../../src/resources/volume-server.ts";
import { Volumes } from "../../../src/service/volumes/volumes.ts";
import { shHere } from "./support.ts";

/** What a service and its monitor do for volumes, as a process in the namespaces of one node. */

export type ToNode = { readonly state: Parameters<typeof restore>[0] } | { readonly effect: Effect };
export type FromNode =
  | { readonly report: VolumesReport }
  | { readonly effect: Effect; readonly failure: string | null }
  | { readonly line: string }
  | { readonly isReady: true };

export const DISKS = "/srv/disks";

export async function runNode(self: number): Promise<void> {
  const send = (message: FromNode): void => void process.send!(message);
  const volumes = new Volumes("test", (line) => send({ line }));
  let state: ClusterState | null = null;
  await volumes.clear(false);
  volumes.attach({ self, state: () => state, report: (report) => send({ report }), protect: () => undefined });
  setInterval(() => volumes.tick(monotonicMs()), 200);
  process.on("message", (message: ToNode) => {
    if ("state" in message) state = restore(message.state);
    else
      void carryOut(message.effect).then(
        () => send({ effect: message.effect, failure: null }),
        (error: Error) => send({ effect: message.effect, failure: error.message }),
      );
    volumes.tick(monotonicMs());
  });
  send({ isReady: true });
}

const stops = new Map<string, () => Promise<void>>();

async function carryOut({ action, resource, providers = [] }: Effect): Promise<void> {
  if (action !== "online") {
    await stops.get(resource.id)?.();
    return void stops.delete(resource.id);
  }
  const type = [volumeServer, volumeAccess].find(({ name }) => name === resource.type);
  // All nodes see one mount of each disk. Its fence has tests of its own.
  const path = resource.privateProperties["MountPoint"];
  if (path !== undefined) {
    stops.set(resource.id, async () => void (await shHere(`umount ${path}`)));
    await shHere(`mkdir -p ${path}; mount --bind ${DISKS}/${resource.name} ${path}`);
  }
  if (type === undefined) return;
  const groups: number[] = [];
  const context = {
    clusterId: "test",
    values: privateValuesOf(type, resource.privateProperties, { isGated: true }),
    providers,
    signal: new AbortController().signal,
    noteRemainder: () => undefined,
    signalFailure: () => undefined,
    lastOutputLine: () => null,
    spawn(program: string, args: readonly string[]) {
      const child = spawn(program, args, { detached: true, stdio: ["ignore", "inherit", "inherit"] });
      groups.push(child.pid!);
      return { exited: new Promise((resolve) => child.once("exit", resolve)) };
    },
  } as unknown as ResourceContext;
  const opened = await type.open!(context);
  stops.set(resource.id, async () => {
    await type.offline?.(context, opened);
    for (const group of groups) await shHere(`kill -KILL -${group} || :`);
    while ((await type.clear!(context, opened)) !== null);
  });
  await type.online(context, opened);
}
