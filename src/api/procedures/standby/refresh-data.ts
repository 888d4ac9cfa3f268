import { formerDataOf, isStreamed, requirePairing, rolesByLastingId, shapeOf } from "../../../core/index.ts";
import { diskSizesAhead, standbyReportOf } from "../../../core/index.ts";
import type { Complete } from "../../../core/index.ts";
import type { BackupManifest } from "../../../model/backup-manifest.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import type { GroupRecord } from "../../../model/objects.ts";
import { OWN_MARK } from "../../../model/standby/pairing.ts";
import { note } from "../../standby/link.ts";
import type { OpenBackup } from "../backups/choice.ts";
import { deleteFormerData } from "../backups/replacing.ts";
import { restoreInPlace } from "../backups/restore-in-place.ts";
import { isVolume, planMissingDisks, restoreAsNew } from "../backups/restore-new.ts";
import { documentOf } from "../backups/role-documents.ts";
import { growDisk } from "../disks/grow.ts";
import { findPooled } from "../pools/disks.ts";
import type { Undone } from "./refresh-settings.ts";
import { updateCheckpoints } from "./refresh-settings.ts";
import type { RefreshWork } from "./refresh-work.ts";

/** Restores the data of the roles that do not stream. */

/** The target that the standby restores from. */
export interface Source {
  /** The backups of the active site, oldest first. */
  readonly all: readonly Complete[];
  /** Those to restore, by the lasting id of their role. */
  readonly newest: ReadonlyMap<string, Complete>;
  /** With the addresses of this site. */
  open(work: RefreshWork, entry: Complete): Promise<OpenBackup>;
  manifestOf(entry: Complete): Promise<BackupManifest>;
}

export async function restoreRoles(work: RefreshWork, source: Source, configuration: OpenBackup, undone: Undone) {
  const { cluster, rolesWithData = [] } = configuration.manifest;
  const { document, roleIds = {} } = cluster!;
  const due = rolesWithData.flatMap((name) => {
    const entry = source.newest.get(roleIds[name] ?? "-");
    const present = rolesByLastingId(work.state).get(roleIds[name] ?? "-");
    if (isStreamed(document.roles![name]!) || (entry !== undefined && present?.origin?.backup === entry.id)) return [];
    if (entry === undefined && present === undefined) undone.await(name);
    return entry === undefined ? [] : { name, entry };
  });
  const opened = await Promise.all(due.map(async (one) => ({ ...one, backup: await source.open(work, one.entry) })));
  opened.sort((one, other) => Number(isVolume(other.backup)) - Number(isVolume(one.backup)));
  for (const { name, entry, backup } of opened) {
    const roleId = entry.backup.roleId!;
    // The data may fit all the same.
    const whySmall = await growDisks(work, name, backup.manifest);
    if (whySmall !== null) undone.lack(name, `Its disk cannot grow. ${whySmall}`);
    const problem = await work.forRole(name, (own) => restoreRole(own, source, backup, name));
    if (problem !== null) undone.fail(name, `Its backup cannot be restored. ${problem}`);
    if (problem !== null) continue;
    await updateCheckpoints(work, backup.manifest.checkpoints ?? {}, undone);
    const known = rolesByLastingId(work.state);
    const others = Object.entries(standbyReportOf(work.state).restored).filter(([id]) => known.has(id));
    const restored = { ...Object.fromEntries(others), [roleId]: { id: entry.id, atWallMs: entry.backup.atWallMs } };
    await note(work.facade, { restored }, work.term);
  }
}

async function restoreRole(work: RefreshWork, source: Source, backup: OpenBackup, name: string): Promise<void> {
  const roleId = backup.stored.roleId!;
  let present = rolesByLastingId(work.state).get(roleId);
  if (present !== undefined && shapeOf(documentOf(work, present.name)!) !== shapeOf(backup.manifest.role!.document)) {
    // The earlier copy is better than none.
    await planMissingDisks(work, backup);
    await work.command({ verb: "group.delete", group: present.id, force: true });
    present = undefined;
  }
  const earlier = new Set(work.state.tables.formerData.keys());
  const { wasSuperseded } = requirePairing(work.state);
  // They may have the only copy of what this site wrote last.
  const keepsFormer = wasSuperseded && standbyReportOf(work.state).restored[roleId]?.id === OWN_MARK;
  if (present === undefined) {
    const fresh = { ...backup, stored: { ...backup.stored, hasRole: false } };
    await restoreAsNew(work, fresh, { name, places: {}, isCopy: false, mayReplace: true, isAlone: false });
    await copyDesiredStates(work, name, backup.manifest.role!.document);
  } else if (backup.manifest.parts.length === 0) {
    // Such as a volume that has only guests, which have their own backups.
    await work.command({ verb: "restore.link", group: present.id, roleId, backup: backup.stored.id });
  } else {
    await restoreInPlace(work, await withPrevious(source, backup, present), present.name, true);
  }
  await work.refresh();
  const kept = formerDataOf(work.state, rolesByLastingId(work.state).get(roleId)!.id);
  const newest = kept.find(({ id, phase }) => phase === "kept" && !earlier.has(id));
  if (keepsFormer || newest === undefined) return;
  await work.internally({ verb: "formerdata.set", id: newest.id, phase: "discarding" });
  // If that fails, the node that has them repeats it.
  await deleteFormerData(work, newest.id).catch(() => undefined);
}

/** The settings follow after all roles, and the site may be promoted before. */
async function copyDesiredStates(work: RefreshWork, group: string, { online, resources = {} }: RoleDocument) {
  if (online === false) return;
  await work.command({ verb: "group.online", group });
  for (const [resource, one] of Object.entries(resources))
    if (one.online === false) await work.command({ verb: "resource.offline", resource });
}

/** With the backup whose data the role has, so that only the difference is restored. */
async function withPrevious(source: Source, backup: OpenBackup, { origin }: GroupRecord): Promise<OpenBackup> {
  const entry = source.all.find(({ id }) => id === origin?.backup);
  const { parts } = (entry && (await source.manifestOf(entry).catch(() => null))) ?? {};
  const coverage = (all: BackupManifest["parts"]): string =>
    JSON.stringify(all.map(({ excluded }) => excluded ?? []).flat());
  if (parts === undefined || coverage(parts) !== coverage(backup.manifest.parts)) return backup;
  return {
    ...backup,
    reference: { ...backup.reference, previous: { parts, snapshots: entry!.snapshots.slice(0, -1) } },
  };
}

async function growDisks(work: RefreshWork, name: string, manifest: BackupManifest): Promise<string | null> {
  for (const [resource, sizeBytes] of diskSizesAhead(manifest)) {
    const pooled = work.state.resourceIdNamed(resource) === undefined ? null : findPooled(work, resource);
    if (pooled === null || pooled.entry.sizeBytes >= sizeBytes) continue;
    const problem = await work.forRole(name, (own) => growDisk(own, { resource, sizeBytes }));
    if (problem !== null) return problem;
  }
  return null;
}
