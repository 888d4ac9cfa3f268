import { as, flag, name, optional } from "../commands/field.ts";
import { poolSettingFields } from "../commands/pools.ts";
import { procedure } from "./declaration.ts";
import { cephFields } from "./disks.ts";
import { line, repeated, shownAs } from "./field.ts";

const pool = name("the pool");
const devices = as(
  "device",
  repeated(shownAs("node:device", line("a disk, partition, RAID or encrypted device, or a volume group, on a node"))),
);
const force = optional(flag("use the devices even if they hold data, which is lost"));

/** POST /pools belongs to the command that `pool create` sends. */
export const poolProcedures = {
  "pool create": procedure({
    api: "POST /pool-creations",
    subject: null,
    description: "Create a pool from devices of two or more nodes, or register a pool of Ceph",
    fields: {
      name: name("its name"),
      devices: optional(devices),
      force,
      rbd: optional(shownAs("pool", line("create its disks as images in this pool of Ceph, instead of on devices"))),
      ...cephFields,
      ...poolSettingFields,
    },
    help: `Examples:
  muster pool create main --device n1:/dev/sdb --device n2:/dev/sdb --device n3:/dev/sdb
  muster pool create main --device n1:vg0 --device n2:vg0
  muster pool create ceph --rbd muster`,
  }),
  "pool add-device": procedure({
    api: "POST /pools/:pool/devices",
    subject: null,
    description: "Add devices to a pool: more on one of its nodes, those of another node, or new ones for lost ones",
    fields: { pool, devices, force },
  }),
  "pool remove-device": procedure({
    api: "POST /pools/:pool/device-removals",
    subject: null,
    description: "Move the data off a device, or the copies off a node, and take its devices out of the pool",
    arguments: ["pool", "device"],
    fields: {
      pool,
      device: shownAs("node[:device]", line("one device, or a node for all of its devices")),
      force: optional(flag("for a node that is down or has lost its devices: give its copies up at once")),
    },
  }),
  "pool erase": procedure({
    api: "DELETE /pools/:pool/volumes/:volume",
    subject: null,
    description: "Erase a volume that no disk uses, as 'pool show' lists it",
    fields: { pool, volume: name("the volume") },
  }),
  "pool delete": procedure({
    api: "DELETE /pools/:pool",
    subject: null,
    description: "Delete a pool that has no disks, and give its devices back",
    fields: { pool },
  }),
};
