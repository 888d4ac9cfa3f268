import { RBD_PREFIX } from "./rbd.ts";
import { COORDINATOR_ROOT, VOLUMES_ROOT } from "./volumes.ts";

/** A place is where data are stored: an absolute path, or `rbd:POOL/IMAGE`. */

export function isPlace(text: string): boolean {
  return text.startsWith("/") || text.startsWith(RBD_PREFIX);
}

/** One spelling for each place. A coordinator's own mount of a volume becomes the volume. Links are not resolved. */
export function normalPlace(place: string): string {
  if (!place.startsWith("/")) return place;
  const names: string[] = [];
  for (const name of place.split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  const path = `/${names.join("/")}`;
  return path.startsWith(`${COORDINATOR_ROOT}/`) ? VOLUMES_ROOT + path.slice(COORDINATOR_ROOT.length) : path;
}

/** Both must be {@link normalPlace}s. */
export function isAtOrBelow(place: string, directory: string): boolean {
  return place === directory || place.startsWith(directory === "/" ? "/" : `${directory}/`);
}
