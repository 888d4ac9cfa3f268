import { command } from "./declaration.ts";
import { name, optional } from "./field.ts";

/** A volume is a role, so it is moved, started and stopped by the commands for roles and resources. */
export const volumeCommands = {
  "volume.add": command({
    names: [],
    api: "POST /volumes",
    words: "Make a cluster disk in Available Storage a shared volume, and mount it on all nodes",
    fields: { disk: name("the disk"), name: optional(name("of the volume; default: that of the disk")) },
  }),
  "volume.remove": command({
    names: [],
    api: "DELETE /volumes/:volume",
    words: "Return the disk of a volume to Available Storage. The role of the volume must be offline",
    fields: { volume: name("the volume") },
  }),
};
