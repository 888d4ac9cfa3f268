import { imagesInUse } from "../../core/index.ts";
import { removeUnusedImages } from "../../drivers/containers/images.ts";
import type { Controller } from "../controllers/contract.ts";

/** Removes the images that Muster has fetched, and that no role has used for a week. */
export function unusedImages(directory: string): Controller {
  return {
    name: "removal of unused images",
    runsOn: "member",
    everyMs: 3_600_000,
    reconcile: ({ state, wallMs, progress }) => removeUnusedImages(directory, imagesInUse(state), wallMs, progress),
  };
}
