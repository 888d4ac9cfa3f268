import type { DiskView } from "../../../model/storage/disks.ts";
import type { CimClass } from "../definition.ts";
import { caption, nameKey, status } from "../parts.ts";
import { ask } from "./asking.ts";

export const disk: CimClass<DiskView> = {
  name: "MSCluster_Disk",
  base: "MSCluster_LogicalElement",
  about: "A cluster disk. It is managed through its resource.",
  properties: [
    nameKey,
    caption,
    status(({ state }) => (state === "Failed" ? "Error" : state === "StateUnknown" ? "Unknown" : "OK")),
    { name: "UniqueId", type: "string", about: "What identifies it on every node.", read: ({ id }) => id },
    { name: "Driver", type: "string", about: "Muster extension: how it is fenced.", read: ({ driver }) => driver },
    { name: "FileSystem", type: "string", about: "Muster's own: ext4 or xfs.", read: ({ fileSystem }) => fileSystem },
    { name: "Path", type: "string", about: "Muster extension: its mount point.", read: ({ mountPoint }) => mountPoint },
  ],
  all: (read) => ask(read, "disk list"),
};
