import type { VolumeView } from "../../../model/storage/volumes.ts";
import type { CimClass, CimMethod } from "../definition.ts";
import { caption, nameKey, needed, status, textOf } from "../parts.ts";
import { ask, command } from "./asking.ts";

/** Windows also has 1, for redirected access. */
const FaultState = { NoFaults: 0, NoAccess: 2, InMaintenance: 4 } as const;

function faultStateOf({ state, isInMaintenance }: VolumeView): number {
  if (isInMaintenance) return FaultState.InMaintenance;
  return state === "Active" ? FaultState.NoFaults : FaultState.NoAccess;
}

function statusOf({ state, isInMaintenance, nodes }: VolumeView): string {
  if (isInMaintenance) return "Service";
  if (state !== "Active") return "Error";
  return nodes.every((node) => node.state === "Active") ? "OK" : "Degraded";
}

const methods: readonly CimMethod<VolumeView>[] = [
  {
    name: "MoveToNewHost",
    about: "Moves its coordinator to another node.",
    parameters: [needed("HostName", "The node.")],
    asks: (given, { role }) => [command({ verb: "group.move", group: role, node: textOf(given, "HostName")! })],
  },
  {
    name: "TurnOnMaintenance",
    about: "Stops the roles that use it, and unmounts it on all nodes.",
    parameters: [],
    asks: (_given, { server }) => [command({ verb: "resource.offline", resource: server })],
  },
  {
    name: "TurnOffMaintenance",
    about: "Mounts it again, and starts its roles.",
    parameters: [],
    asks: (_given, { role }) => [command({ verb: "group.online", group: role })],
  },
];

/** Methods of MSCluster_Cluster. Both name the disk, as in Windows. */
export const volumeMethodsOfCluster: readonly CimMethod[] = [
  {
    name: "AddResourceToClusterSharedVolumes",
    about: "Makes a disk in Available Storage a shared volume.",
    parameters: [needed("Resource", "The disk.")],
    asks: (given) => [command({ verb: "volume.add", disk: textOf(given, "Resource")! })],
  },
  {
    name: "RemoveResourceFromClusterSharedVolumes",
    about: "Returns the disk of a shared volume to Available Storage. The role of the volume must be offline.",
    parameters: [needed("Resource", "The disk, or else the volume.")],
    async asks(given, _view, read) {
      const name = textOf(given, "Resource")!;
      const found = (await ask(read, "volume list")).find(({ disk }) => disk?.toLowerCase() === name.toLowerCase());
      return [command({ verb: "volume.remove", volume: found?.name ?? name })];
    },
  },
];

export const sharedVolume: CimClass<VolumeView> = {
  name: "MSCluster_ClusterSharedVolume",
  base: "MSCluster_LogicalElement",
  about: "A shared volume: one directory tree on all nodes.",
  properties: [
    nameKey,
    caption,
    status(statusOf),
    {
      name: "FaultState",
      type: "uint32",
      words: FaultState,
      about: "Whether it works on any node.",
      read: faultStateOf,
    },
    { name: "Path", type: "string", about: "Muster extension: its directory on every node.", read: ({ path }) => path },
    {
      name: "Size",
      type: "uint64",
      about: "Muster extension: of its file system, in bytes.",
      read: ({ sizeBytes }) => sizeBytes,
    },
    {
      name: "PercentFree",
      type: "uint32",
      about: "Muster extension: how much of that is free.",
      read: ({ freePercent }) => freePercent,
    },
  ],
  methods,
  all: (read) => ask(read, "volume list"),
};
