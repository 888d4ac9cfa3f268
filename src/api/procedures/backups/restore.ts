import { describeRole } from "../../../core/index.ts";
import { invalid } from "../../../model/errors.ts";
import { readAddressMap } from "../../../model/networks/address-map.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { Work } from "../work.ts";
import { chooseBackup, openBackup } from "./choice.ts";
import { checkPlaces, givenPlaces, PLACE_OPTIONS, placesFor, refuseUnusedPlaces } from "./destinations.ts";
import { atThisSite } from "./other-site.ts";
import { restoreCluster } from "./restore-cluster.ts";
import { restoreInPlace } from "./restore-in-place.ts";
import { restoreAsNew } from "./restore-new.ts";
import { restorePath } from "./restore-path.ts";
import { recordingRestore } from "./testing.ts";

/** `backup restore`: chooses the kind of restore, and refuses the options that it would not use. @throws MusterError */
export async function restoreBackup(work: Work, input: InputOf<"backup restore">): Promise<ProcedureOutcome> {
  const { role, all = false, inPlace = false, as: copy, path } = input;
  if ([all, inPlace, copy !== undefined, path !== undefined].filter(Boolean).length > 1)
    throw invalid("--in-place", "give only one of --in-place, --as, --path and --all");
  if (all === (role !== undefined)) throw invalid("role", "give either the name of a role or --all");
  if (all && input.from !== undefined)
    throw invalid(
      "--from",
      "it applies only to the restore of one role. To restore everything from another cluster, use --from-cluster",
    );
  if (readAddressMap(input.map).length > 0 && (copy ?? path) !== undefined)
    throw invalid("--map", "it applies only to roles that are created again with their addresses");
  await work.refresh();
  checkPlaces(work, input);
  if (role === undefined) return restoreCluster(work, input);
  if (path !== undefined) return restorePath(work, { ...input, role, path });
  const existing = copy === undefined && work.state.groupIdNamed(role) && describeRole(work.state, role).name;
  const [place] = givenPlaces(input);
  if (existing && !inPlace && place === undefined)
    throw invalid(
      "role",
      `'${role}' exists. Give --as NAME for a copy, --path for files, or --in-place to replace its data`,
    );
  if (existing && input.map !== undefined) throw invalid("--map", `'${role}' exists, and keeps its addresses`);
  if (existing && place !== undefined)
    throw invalid(
      PLACE_OPTIONS[place],
      "the role exists, and a restore in place uses the storage that the role has now. For another place, " +
        "restore a copy with --as NAME, or delete the role first. It keeps its backups",
    );
  const backup = await openBackup(work, await chooseBackup(work, { ...input, role }), input);
  if (existing) return recordingRestore(work, backup.stored, () => restoreInPlace(work, backup, existing));
  const places = placesFor(work, backup.manifest.role!.document, input);
  refuseUnusedPlaces(input, [places]);
  const isCopy = copy !== undefined;
  const how = { name: copy ?? role, isCopy, places, mayReplace: inPlace, isAlone: true };
  return recordingRestore(work, backup.stored, () =>
    restoreAsNew(work, isCopy ? backup : atThisSite(work, backup, input.map), how),
  );
}
