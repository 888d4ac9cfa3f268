import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { podmanImageOf } from "../../model/containers/images.ts";
import { runScript } from "../../platform/run.ts";

/**
 * A confined container cannot create a device file, and its volumes are mounted with `nodev`. That leaves the device
 * files of its image, so an image that has one is refused.
 */

/**
 * In the state directory. Has an empty file for each image that has passed. A pinned image never changes, so it is
 * searched once on a node.
 */
const CHECKED = "images/checked";
const LIMIT_MS = 600_000;
/** Far below the length at which the output of a tool is cut, so that no line goes unread. */
const LISTING_MAX = 65_536;
/** The runtime mounts its own /dev over that of the image. */
const SEARCH = `root=$(podman image mount "$1")
trap 'podman image unmount "$1" > /dev/null' EXIT
cd "$root"
find . -path ./dev -prune -o \\( -type b -o -type c \\) -exec stat --printf '%A %t:%T %n\\0' {} +`;
/** A whiteout, null, zero, full, random, urandom and tty. Servers have them in the directory that they chroot to. */
const HARMLESS = /^c\S+ (0:0|1:[35789]|5:0) /;

const noteOf = (pinned: string): string => createHash("sha256").update(podmanImageOf(pinned)).digest("hex");

/** @param pinned an image that this node has @throws Error, as a clause, if it has a device file */
export async function refuseDeviceFiles(directory: string, pinned: string): Promise<void> {
  const note = `${directory}/${CHECKED}/${noteOf(pinned)}`;
  if (existsSync(note)) return;
  const listing = await runScript("its image cannot be searched", SEARCH, [podmanImageOf(pinned)], LIMIT_MS);
  if (listing.length > LISTING_MAX) throw new Error("its image has too many device files. Use another image");
  const device = listing.split("\0").find((line) => line !== "" && !HARMLESS.test(line));
  if (device !== undefined) {
    const path = JSON.stringify(device.replace(/^\S+ \S+ \./, ""));
    throw new Error(`its image has the device file ${path}, which could give it access to the node. Use another image`);
  }
  await mkdir(`${directory}/${CHECKED}`, { recursive: true });
  await writeFile(note, "");
}

/** Forgets the checks of all images but these. */
export async function forgetChecks(directory: string, used: readonly string[]): Promise<void> {
  const kept = new Set(used.map(noteOf));
  const notes = `${directory}/${CHECKED}`;
  for (const name of await readdir(notes).catch(() => [])) if (!kept.has(name)) await rm(`${notes}/${name}`);
}
