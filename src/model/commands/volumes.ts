import { command } from "./declaration.ts";
import { name, optional, text } from "./field.ts";

/** A volume is a role, so it is moved, started and stopped by the commands for roles and resources. */
export const volumeCommands = {
  "volume.add": command({
    names: [{ name: "volume add", doneMessage: "Added the volume." }],
    api: "POST /volumes",
    lock: "configuration",
    description:
      "Make a cluster disk in Available Storage, or a file system of Ceph, a shared volume, and mount it on all nodes",
    fields: {
      disk: optional(name("the disk")),
      cephfs: optional(name("the file system of Ceph, instead of a disk")),
      name: optional(name("of the volume; default: that of the disk or file system")),
      network: optional(
        name("the networks for the traffic of a disk, in order of preference: A,B; default: the links"),
      ),
      cephUser: optional(name("Ceph's user, without 'client.'; default: muster")),
      cephConf: optional(text("the path of ceph.conf on the nodes; default: /etc/ceph/ceph.conf", 4_096)),
    },
  }),
  "volume.remove": command({
    names: [{ name: "volume remove", doneMessage: "Removed volume '{volume}'." }],
    api: "DELETE /volumes/:volume",
    lock: "configuration",
    description: "Return the disk of a volume to Available Storage. The role of the volume must be offline",
    fields: { volume: name("the volume") },
  }),
};
