import { mkdir } from "node:fs/promises";
import type { BackupReference } from "../../model/backups/contents.ts";
import { imageNameOf, podmanImageOf } from "../../model/containers/images.ts";
import type { JobControl } from "../../model/operations.ts";
import { hasImage, PODMAN } from "../containers/images.ts";
import { openParts } from "./part-reader.ts";
import type { Program } from "./programs.ts";
import type { Reading } from "./reading.ts";
import type { Repository } from "./repository.ts";

/** Stores and restores what the nodes keep for roles: the modules of resource types, and local images. */

export interface NodeBelongings {
  /** The directory of resource types; null = no role of the backup needs it. */
  readonly types: string | null;
  /** Pinned. */
  readonly images: readonly string[];
}

export async function storeBelongings({ types, images }: NodeBelongings, reading: Reading): Promise<void> {
  const store = (kind: "types" | "image", resource: string, producer: Program) =>
    reading.store({ kind, resource, name: `${kind}.tar` }, (options) =>
      reading.repository.storeStream(producer, `${kind}.tar`, options),
    );
  // A module is often a link to the place where it is developed.
  if (types !== null)
    await store("types", "", { command: ["tar", "--create", "--sort=name", "--dereference", "."], directory: types });
  for (const image of images) {
    const id = podmanImageOf(image);
    if (await hasImage(id).catch(() => false))
      await store("image", image, { command: [PODMAN, "save", "--quiet", id] });
    else reading.note(`It lacks the image ${imageNameOf(image)}, which is not on the node that made the backup.`);
  }
}

/** @param types this node's directory of resource types @throws Error, as a clause */
export async function installPart(
  repository: Repository,
  { backup, part }: { readonly backup: BackupReference; readonly part: number },
  types: string,
  control: JobControl,
): Promise<void> {
  const { kind, resource } = backup.parts[part]!;
  if (kind === "image" && (await hasImage(podmanImageOf(resource)))) return;
  const reader = await openParts(repository, backup, control);
  if (kind === "image") return reader.dump(part, { command: [PODMAN, "load", "--quiet"] });
  await mkdir(types, { recursive: true, mode: 0o700 });
  await reader.dump(part, { command: ["tar", "--extract", "--skip-old-files", "--no-same-owner"], directory: types });
}
