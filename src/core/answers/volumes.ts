import type { HealthLine } from "../../model/health.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { diskOf } from "../../model/storage/disks.ts";
import { passesCoordinator, volumeNameOf, volumePath } from "../../model/storage/volumes.ts";
import type { VolumeNodeView, VolumeView } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import { volumePaths } from "../networks/traffic.ts";
import type { DataPath } from "../networks/traffic.ts";
import { awaitedVolume } from "../roles/volumes.ts";
import { roleOf } from "../state/instances.ts";
import { sortedText } from "../state/order.ts";
import { isClusterStopped, nodeStops } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";
import {
  isMountAwaited,
  isNodeInView,
  runningServer,
  sharedVolumes,
  usersOfVolume,
  volumeStateOn,
} from "../state/volumes.ts";
import { volumeAccessOf, volumeNamed } from "../state/volumes.ts";
import type { SharedVolume } from "../state/volumes.ts";
import { byName, describeGroup, nodeName } from "./describe.ts";
import { describeFallbacks } from "./fallbacks.ts";
import { guidOf } from "./guids.ts";
import { contextOf } from "./query-context.ts";

/** Shared volumes as people see them. Reads only. */

const FREE_PERCENT_MIN = 10;
const OUT_OF_VIEW = "Its state is not known, because the node that answers is not an active member.";

export function describeVolumes(state: ClusterState): VolumeView[] {
  const paths = volumePaths(state);
  return sharedVolumes(state)
    .map((volume) => describeVolume(state, volume, paths.get(volume.name)))
    .sort(byName);
}

function describeVolume(state: ClusterState, volume: SharedVolume, path: DataPath | undefined): VolumeView {
  const { groups, resources } = state.tables;
  const server = state.sight === null ? runningServer(state, volume) : null;
  const nodes = state.nodeIds().map((node): VolumeNodeView => {
    if (state.sight !== null)
      return { node: nodeName(state, node), state: "Unavailable", reason: OUT_OF_VIEW, isPending: false };
    const [now, why] = volumeStateOn(state, volume, node);
    const reason = now === "Active" ? "It is mounted and answers." : `${why[0]!.toUpperCase()}${why.slice(1)}.`;
    const isPending = now === "Paused" || (now === "Unavailable" && isMountAwaited(state, volume, node));
    return { node: nodeName(state, node), state: now, reason, isPending };
  });
  const best = (["Active", "Paused"] as const).find((one) => nodes.some((node) => node.state === one)) ?? "Unavailable";
  const active = nodes.filter((node) => node.state === "Active").length;
  const disk = volume.server.dependencies.flat().find((id) => diskOf(resources.get(id)!) !== null);
  const users = usersOfVolume(state, volume.name).map((user) => groups.get(roleOf(groups.get(user.group)!))!.name);
  const reasonOf = (): string => {
    if (state.sight !== null) return OUT_OF_VIEW;
    if (!volume.isWanted) return `It is in maintenance. To resume it: ${muster`volume resume ${volume.name}`}`;
    if (server === null) return `Its server is not online. ${describeGroup(state, volume.group.id).reason.text}`;
    return `It is active on ${active} of ${nodes.length} nodes.`;
  };
  return {
    guid: guidOf(state, "volume", volume.server.id),
    name: volume.name,
    path: volumePath(volume.name),
    engine: volume.engine,
    state: best,
    isInMaintenance: !volume.isWanted,
    coordinator: server === null ? null : nodeName(state, server.node),
    role: volume.group.name,
    server: volume.server.name,
    disk: disk === undefined ? null : resources.get(disk)!.name,
    sizeBytes: server?.report?.space?.sizeBytes ?? null,
    freeBytes: server?.report?.space?.freeBytes ?? null,
    freePercent: server?.report?.space?.freePercent ?? null,
    usedBy: sortedText([...new Set(users)]),
    nodes,
    reason: [reasonOf(), ...(path === undefined ? [] : describeFallbacks(state, path, "It"))].join(" "),
  };
}

/** For `why`: what a role waits for, and the command that helps. null = it waits for no volume. */
export function volumeAdvice(state: ClusterState, group: GroupRecord): { text: string; command: string } | null {
  const name = awaitedVolume(contextOf(state), group);
  if (name === null) return null;
  const volume = volumeNamed(state, name);
  if (volume === undefined)
    return { text: `It starts when there is a volume '${name}'.`, command: "muster volume list" };
  if (!volume.isWanted)
    return {
      text: `It starts when volume '${name}' leaves maintenance.`,
      command: muster`volume resume ${name}`,
    };
  const text = `It starts when volume '${name}' is active on its node, and all lost nodes are fenced from it.`;
  return { text, command: muster`volume show ${name}` };
}

/** For `why`: a role stays online while its volume is paused. null = none of its volumes is. */
export function pausedVolume(state: ClusterState, group: GroupRecord): { text: string; command: string } | null {
  const owner = state.tables.groupRuntime.get(group.id)?.owner ?? null;
  if (owner === null) return null;
  for (const volume of volumeAccessOf(state, group).flatMap((one) => volumeNamed(state, volumeNameOf(one)) ?? [])) {
    const [now, why] = volumeStateOn(state, volume, owner);
    const text = `Its I/O waits, because volume '${volume.name}' is paused there: ${why}.`;
    if (now === "Paused") return { text, command: muster`volume show ${volume.name}` };
  }
  return null;
}

/** A volume whose server is not online shows as its role, and a node that is down as itself. */
export function unhealthyVolumes(state: ClusterState): HealthLine[] {
  if (state.sight !== null || isClusterStopped(state)) return [];
  const nodes = state.nodeIds().filter((node) => isNodeInView(state, node) && !nodeStops(state, node));
  return sharedVolumes(state).flatMap((volume) => {
    const server = volume.isWanted ? runningServer(state, volume) : null;
    if (server === null) return [];
    const command = muster`volume show ${volume.name}`;
    const lines = nodes.flatMap((node): HealthLine[] => {
      const [now, why] = volumeStateOn(state, volume, node);
      const text = `Volume ${volume.name} is ${now} on ${nodeName(state, node)}: ${why}.`;
      return now === "Active" ? [] : [{ text, command }];
    });
    const free = server.report?.space?.freePercent ?? 100;
    const text = `Volume ${volume.name} has ${free} % free. Delete files, or enlarge its storage.`;
    const next = passesCoordinator(volume) ? muster`volume grow ${volume.name}` : command;
    return free < FREE_PERCENT_MIN ? [...lines, { text, command: next }] : lines;
  });
}
