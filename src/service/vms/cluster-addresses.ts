import { mkdirSync, rmSync } from "node:fs";
import { addressesForGuestFilters } from "../../core/index.ts";
import { VMS_DIRECTORY } from "../../model/vms/spec.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import type { Controller } from "../controllers/contract.ts";

/** Reading all resources costs time in a large cluster. */
const PAUSE_MS = 500;

/** Writes the cluster's addresses where the monitors of virtual machines read them, for the filters of their taps. */
export function clusterAddresses(path: string): Controller {
  let readHashes = "";
  let written: string | null = null;
  return {
    name: "addresses for guests",
    runsOn: "member",
    everyMs: 0,
    reconcile({ state }) {
      const { nodes, networkInterfaces, resources } = state.tables;
      const hashes = JSON.stringify([nodes.hash, networkInterfaces.hash, resources.hash]);
      if (hashes === readHashes) return {};
      const addresses = addressesForGuestFilters(state);
      const text = JSON.stringify(addresses);
      if (text !== written && addresses === null) rmSync(path, { force: true });
      else if (text !== written) {
        mkdirSync(VMS_DIRECTORY, { recursive: true, mode: 0o711 });
        writeWhole(path, text);
      }
      written = text;
      readHashes = hashes;
      return { againInMs: PAUSE_MS };
    },
  };
}
