import { describeRole, filesOfRole, holdersOfData, siteOfFiles } from "../../../core/index.ts";
import type { StoredBackup } from "../../../model/backups/views.ts";
import { invalid } from "../../../model/errors.ts";
import { same } from "../../../model/identifiers.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { quoteWord } from "../../../model/quote.ts";
import { utcText } from "../../../model/utc-text.ts";
import type { Work } from "../work.ts";
import { openBackup, storedBackups } from "./choice.ts";
import type { OpenBackup } from "./choice.ts";
import { failed, orderOn } from "./nodes.ts";
import { restoreCluster } from "./restore-cluster.ts";
import { restoreInPlace } from "./restore-in-place.ts";
import { restoreAsNew } from "./restore-new.ts";

/** `backup restore`: chooses the backup, and the kind of restore. These throw MusterError. */

type Input = InputOf<"backup restore">;

export async function restoreBackup(work: Work, input: Input): Promise<ProcedureOutcome> {
  const { all = false, inPlace = false, as: copy, path, pool } = input;
  if ([all, inPlace, copy !== undefined, path !== undefined].filter(Boolean).length > 1)
    throw invalid("--in-place", "give only one of --in-place, --as, --path and --all");
  if (all === (input.role !== undefined)) throw invalid("role", "give either the name of a role or --all");
  await work.refresh();
  if (all) return restoreCluster(work, input);
  const role = path === undefined ? input.role! : roleWithPath(work, input.role!, path);
  const exists = work.state.groupIdNamed(role) !== undefined;
  if (exists && !inPlace && (copy ?? path) === undefined)
    throw invalid(
      "role",
      `'${role}' exists. Give --as NAME for a copy, --path for files, or --in-place to replace its data`,
    );
  const backup = await openBackup(
    work,
    chooseBackup(work, await storedBackups(work, input.target), role, input.backup),
  );
  if (path !== undefined) return restorePath(work, backup, role, path);
  if (exists && inPlace) return restoreInPlace(work, backup, describeRole(work.state, role).name);
  return restoreAsNew(work, backup, { copy, pool, mayReplace: inPlace, starts: true });
}

/** With an id, it may be that of a role which had another name then. */
function chooseBackup(work: Work, backups: readonly StoredBackup[], role: string, id?: string): StoredBackup {
  const ofRole = backups.filter((one) => one.role !== null && same(one.role, role));
  const own = ofRole.filter(({ clusterId }) => clusterId === work.facade.configuration.clusterId);
  const found = id === undefined ? (own.at(-1) ?? ofRole.at(-1)) : backups.find((one) => one.id === id);
  if (found === undefined)
    throw failed(`There is no complete backup ${id ?? `of role '${role}'`}.`, "See: muster backup list");
  if (found.role === null) throw invalid("--backup", `${id} is a backup of the configuration. Restore it with --all`);
  const isOfOther = !ofRole.includes(found) && work.state.groupIdNamed(found.role) !== undefined;
  if (isOfOther) throw invalid("--backup", `${id} is a backup of role '${found.role}'`);
  return found;
}

/** The files of a role on a shared volume are in the backup of that volume. */
function roleWithPath(work: Work, name: string, path: string): string {
  const { state } = work;
  const holders = holdersOfData(state, state.tables.groups.get(describeRole(state, name).id)!);
  const files = holders.flatMap((id) => filesOfRole(state, id).map(({ shownAt }) => ({ id, shownAt })));
  const found = files.find(({ shownAt }) => path.startsWith(`${shownAt}/`));
  if (found !== undefined && !/\/\.\.?(\/|$)|\/\/|\/$/.test(path)) return state.tables.groups.get(found.id)!.name;
  const places = files.map(({ shownAt }) => shownAt).join(" or ");
  throw invalid("--path", places === "" ? `'${name}' has no disk or volume` : `give a plain path below ${places}`);
}

async function restorePath(work: Work, { stored, manifest, reference }: OpenBackup, role: string, path: string) {
  const id = describeRole(work.state, role).id;
  const { resource, directory, shownAt } = filesOfRole(work.state, id).find((one) =>
    path.startsWith(`${one.shownAt}/`),
  )!;
  const part = manifest.parts.findIndex(
    (one) => one.kind === "files" && (one.resource === resource || one.shownAt === shownAt),
  );
  if (part < 0) throw invalid("--path", `backup ${reference.id} has no files of ${shownAt}`);
  const node = siteOfFiles(work.state, resource);
  if (node === null) throw failed(`${shownAt} is not mounted.`, `Next: muster resource start ${quoteWord(resource)}`);
  work.step(`Restore ${path}, under a new name if it exists`);
  if (work.dryRun) return work.outcome(role);
  const relative = path.slice(shownAt.length + 1);
  const placed = await orderOn(work, node, "extract", { backup: reference, part, directory, path: relative });
  if (placed === null)
    throw failed(
      `Backup ${reference.id} from ${utcText(stored.atWallMs)} has no ${path}.`,
      `Choose an older one with --backup ID. See: muster backup list ${quoteWord(role)}`,
    );
  return work.outcome(role, { message: `It is now at ${shownAt}/${placed}` });
}
