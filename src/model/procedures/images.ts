import { as, data, name, optional } from "../commands/field.ts";
import { UPLOAD_ID } from "../vms/images.ts";
import type { ImageUpload } from "../vms/images.ts";
import { procedure, subject } from "./declaration.ts";
import { cephFields } from "./disks.ts";
import { content, line, path, shownAs } from "./field.ts";

const upload = data<ImageUpload>("the file follows in parts, with PUT /image-uploads/ID", {
  type: "object",
  properties: { id: { type: "string", pattern: UPLOAD_ID }, sizeBytes: { type: "integer", minimum: 1 } },
  required: ["id", "sizeBytes"],
  additionalProperties: false,
});

/** The library of images, and copies of machines. */
export const imageProcedures = {
  "image add": procedure({
    api: "POST /images",
    subject: null,
    description: "Add an ISO or a cloud image to the library, which is on shared volumes",
    arguments: ["source"],
    fields: {
      source: shownAs("file|url", line("an http(s) URL; the command line also takes a file, and uploads it")),
      checksum: optional(shownAs("hex", line("its SHA-256 or SHA-512; required for a URL"))),
      name: optional(line("default: the name of the file")),
      volume: optional(line("keep it on this shared volume, if there are several")),
      pool: optional(line("keep it on the volume of this pool's guests")),
      upload: optional(upload),
    },
    help: `Examples:
  muster image add ~/Downloads/install.iso
  muster image add https://images.example/debian-13.qcow2 --checksum 5f0c…e1 --name debian.qcow2`,
  }),
  "image remove": procedure({
    api: "DELETE /images/:image",
    subject: null,
    description: "Delete an image from the library. Machines that were created from it keep their disks",
    fields: {
      image: line("its name"),
      volume: optional(line("if several volumes have an image with that name")),
    },
  }),
  "vm clone": procedure({
    api: "POST /machines/:group/clones",
    subject: subject("role", "running", "group"),
    description: "Make a full copy of a virtual machine with a new identity, running or stopped. The copy is off",
    arguments: ["group", "name"],
    fields: {
      group: shownAs("source", name("the virtual machine to copy")),
      name: line("the name of the copy"),
      pool: optional(line("keep the copy in this pool; default: beside the original")),
      volume: optional(line("keep its files on this shared volume")),
      path: optional(path("keep its files below this directory, which all nodes have mounted")),
      rbdPool: optional(as("rbd", shownAs("pool", line("create its disks as images in this Ceph pool")))),
      ...cephFields,
      networkConfig: optional(content("for cloud-init, instead of that of the original")),
    },
  }),
};
