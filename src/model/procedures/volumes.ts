import { as, name, optional } from "../commands/field.ts";
import { volumeCommands } from "../commands/volumes.ts";
import { answer, procedure, subject } from "./declaration.ts";
import type { GrownDisk } from "./disks.ts";
import { imageSize, poolField } from "./disks.ts";
import { shownAs } from "./field.ts";

const added = volumeCommands["volume.add"].fields;
const volume = name("the volume");

/** POST /volumes and DELETE /volumes/:volume belong to the commands that these procedures send. */
export const volumeProcedures = {
  "volume add": procedure({
    api: "POST /volume-additions",
    subject: subject("resource", "running", "disk", "name", "cephfs"),
    description: "Mount a cluster disk or a CephFS on all nodes, at /ClusterStorage/NAME. Its files are kept",
    arguments: [],
    fields: {
      ...added,
      sizeBytes: imageSize("create its disk in a pool, with this size, such as 100G"),
      pool: poolField,
      network: shownAs("names", added.network),
      cephConf: shownAs("path", added.cephConf),
    },
    waits: true,
  }),
  "volume move": procedure({
    api: "POST /volumes/:volume/move",
    subject: subject("volume", "running", "volume"),
    description: "Move the coordinator of a volume. Its I/O pauses for a moment",
    fields: { volume, node: optional(as("to", shownAs("node", name("default: the best other node")))) },
    needs: "Operate",
    waits: true,
  }),
  "volume maintenance": procedure({
    api: "POST /volumes/:volume/maintenance",
    subject: subject("volume", "running", "volume"),
    description: "Stop the roles that use a volume, and unmount it on all nodes",
    fields: { volume },
    needs: "Operate",
    waits: true,
  }),
  "volume resume": procedure({
    api: "POST /volumes/:volume/resume",
    subject: subject("volume", "running", "volume"),
    description: "Take a volume out of maintenance, and start its roles again",
    fields: { volume },
    needs: "Operate",
    waits: true,
  }),
  "volume grow": procedure({
    api: "POST /volumes/:volume/grow",
    subject: subject("volume", "running", "volume"),
    description: "Enlarge the disk of a volume, or use the space that was added to it. It stays mounted",
    fields: { volume, sizeBytes: imageSize("for a disk of a pool or a Ceph image: its new size, such as 20G") },
    answers: answer<GrownDisk>(),
  }),
  "volume remove": procedure({
    api: "POST /volumes/:volume/removal",
    subject: subject("volume", "running", "volume"),
    description: "Unmount a volume, and leave its disk unused. Its files are kept",
    fields: { volume },
  }),
};
