import { command } from "./declaration.ts";
import { data, optional, text } from "./field.ts";

const TEXT_MAX = 255;
const names = (description: string) =>
  data<readonly string[]>(description, { type: "array", items: { type: "string" } });
const whole = (description: string) => data<number>(description, { type: "integer" });

/** Internal commands that decide when a disk without a fence may start after the loss of a node. */
export const diskClaimCommands = {
  /** Sent by a restore, and by the core after a forced start. */
  "disk.await": command({
    names: [],
    api: "POST /disks/await",
    lock: "none",
    description: "Start no disk without a fence until these nodes are up or declared off",
    fields: {
      nodes: names("their names; they need not be nodes of this cluster"),
      returned: optional(names("nodes that are no longer waited for")),
      lineage: optional(whole("of the forced start that left them out")),
    },
  }),
  "disk.promise": command({
    names: [],
    api: null,
    lock: "none",
    description: "Note that a node keeps its watchdog running until it has closed a disk",
    fields: {
      id: text("of the disk", TEXT_MAX),
      node: whole("the id of the node"),
      start: text("the order that started the disk", TEXT_MAX),
      device: text("of the watchdog", TEXT_MAX),
      timeoutMs: whole("of the watchdog"),
    },
  }),
};
