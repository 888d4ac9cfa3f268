import { belongingsOf, generationIn, levelOf } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { NodeBelongings } from "../../drivers/backups/belongings.ts";
import type { BackupManifest } from "../../model/backup-manifest.ts";
import type { FileSet } from "../../model/checkpoints.ts";
import { jsonBytes } from "../../model/cluster-backup.ts";
import type { GroupId } from "../../model/identifiers.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { clusterPaths } from "../directory/cluster-files.ts";

/** A node of the level below would not know these parts. */
const BELONGINGS_LEVEL = 8;
/** A restore reads the whole manifest into memory. */
const CHECKPOINTS_BYTES_MAX = 128 * 1024 ** 2;

type Held = Pick<BackupManifest, "checkpoints" | "types" | "generation"> & { readonly belongings?: NodeBelongings };

/** What a backup has besides settings and data. @param role null = the configuration @throws Error, as a clause */
export async function readBelongings(
  { directory, savedFiles }: { readonly directory: string; savedFiles(resource: string): Promise<FileSet | null> },
  state: ClusterState,
  role: GroupId | null,
): Promise<Held> {
  if (levelOf(state) < BELONGINGS_LEVEL) return {};
  const { checkpointed, types, images } = belongingsOf(state, role);
  const checkpoints: [string, FileSet][] = [];
  let bytes = 0;
  for (const { id, name } of checkpointed) {
    const files = await savedFiles(id);
    if (files === null) throw new Error(`no reachable node has the checkpointed files of '${name}'`);
    if ((bytes += jsonBytes(files)) > CHECKPOINTS_BYTES_MAX)
      throw new Error(
        `its checkpointed files exceed ${roundedSize(CHECKPOINTS_BYTES_MAX)}. Put some on a cluster disk`,
      );
    checkpoints.push([name, files]);
  }
  return {
    generation: generationIn(state),
    ...(checkpoints.length > 0 && { checkpoints: Object.fromEntries(checkpoints) }),
    ...(types.length > 0 && { types }),
    belongings: { types: types.length > 0 ? clusterPaths.resourceTypes(directory) : null, images },
  };
}
