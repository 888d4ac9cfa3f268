import { changed, MORE } from "./inputs.ts";
import type { ProcedureForms } from "./procedures.ts";
import { CEPH_INPUTS } from "./storage.ts";

/** The forms of the library of images, and of copies of machines. An upload has a dialog of its own on the page. */
export const imageForms: ProcedureForms = {
  "image add": {
    label: "Add from URL",
    inputs: (inputs) => changed(inputs, { source: { label: "URL" }, checksum: { isRequired: true } }),
  },
  "vm clone": {
    inputs: (inputs) =>
      changed(inputs, {
        path: { label: "Directory", group: MORE },
        rbd: { label: "Ceph pool", group: MORE },
        ...CEPH_INPUTS,
        "network-config": { label: "Network configuration", group: MORE },
      }),
  },
};
