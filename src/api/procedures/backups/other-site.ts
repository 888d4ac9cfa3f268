import { describeNodes, describeResources, documentAtSite, levelOf, ONLY } from "../../../core/index.ts";
import { roleAtSite, secretsWithOldAddress } from "../../../core/index.ts";
import type { BackupManifest } from "../../../model/backup-manifest.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import { imageNameOf } from "../../../model/containers/images.ts";
import { IDS_LEVEL } from "../../../model/identifiers.ts";
import { readAddressMap, withMappedAddresses } from "../../../model/networks/address-map.ts";
import type { Work } from "../work.ts";
import type { OpenBackup } from "./choice.ts";
import { failed } from "./nodes.ts";

/** What a restore does for a cluster that has nothing of the original's. These throw MusterError. */

/** The backup with the addresses and networks of this site. It warns of the old addresses that it must leave. */
export function atThisSite(work: Work, backup: OpenBackup, pairs: readonly string[] = []): OpenBackup {
  const map = readAddressMap(pairs);
  const { role, cluster, checkpoints = {} } = backup.manifest;
  const roles: RoleDocument[] = role ? [role.document] : Object.values(cluster?.document.roles ?? {});
  for (const text of roles.flatMap((one) => secretsWithOldAddress(one, map))) work.warn(text);
  for (const [resource, { files }] of Object.entries(checkpoints))
    for (const file of files) {
      const text = file.kind === "file" ? Buffer.from(file.content, "base64").toString("latin1") : "";
      if (withMappedAddresses(text, map) !== text)
        work.warn(`The file ${file.path} of resource '${resource}' has an address of the old site. Edit it.`);
    }
  const { document, warnings = [] } = (cluster && documentAtSite(work.state, cluster.document, map)) ?? {};
  for (const text of warnings) work.warn(text);
  const manifest: BackupManifest = {
    ...backup.manifest,
    ...(role && { role: { ...role, document: roleAtSite(work.state, role.document, map) } }),
    ...(cluster && { cluster: { ...cluster, document: document! } }),
  };
  return { ...backup, manifest, map: pairs };
}

/**
 * Gives every node that is up the resource types and images of the backup, and raises the fencing tokens.
 *
 * @returns the names of the nodes that have got all of them
 */
export async function prepareNodes(work: Work, { stored, manifest, reference }: OpenBackup): Promise<string[]> {
  const isForeign = stored.clusterId !== work.state.tables.cluster.get(ONLY)!.id;
  if (isForeign && levelOf(work.state) >= IDS_LEVEL && !work.dryRun)
    await work.command({ verb: "restore.generations", above: manifest.generation ?? 0 });
  const nodes = describeNodes(work.state);
  const gaps: { readonly node: string; readonly text: string }[] = [];
  for (const [part, { kind, resource }] of manifest.parts.entries()) {
    if (kind !== "types" && kind !== "image") continue;
    const what = kind === "types" ? "the modules of the resource types" : `the image ${imageNameOf(resource)}`;
    work.step(`Give the nodes ${what}`);
    const install = async ({ name, state }: (typeof nodes)[number]): Promise<void> => {
      if (state === "Down") return void gaps.push({ node: name, text: `is down, and does not get ${what}` });
      if (work.dryRun) return;
      const { problem } = await work.on(name, "backup.install", { backup: reference, part });
      if (problem !== undefined) gaps.push({ node: name, text: `does not get ${what}: ${problem}` });
      else if (kind === "types") await work.facade.rpc.call(name, "types");
    };
    await Promise.all(nodes.map(install));
  }
  for (const { node, text } of gaps) work.warn(`${node} ${text}.`);
  await work.refresh();
  return nodes.flatMap(({ name, state }) => (state === "Down" || gaps.some(({ node }) => node === name) ? [] : name));
}

/** Must come before the first start of the resources, which would save the files that their node happens to have. */
export async function provideCheckpoints(work: Work, checkpoints: BackupManifest["checkpoints"] = {}): Promise<void> {
  if (Object.keys(checkpoints).length === 0) return;
  await work.refresh();
  const { tables } = work.state;
  for (const { id, name } of describeResources(work.state)) {
    const isDue = tables.resources.get(id)?.checkpoints !== undefined && tables.checkpoints.get(id)?.saved == null;
    if (!isDue || !Object.hasOwn(checkpoints, name)) continue;
    const { problem } = await work.on(work.here, "backup.checkpoint", { resource: id, files: checkpoints[name]! });
    if (problem !== undefined) throw failed(`The checkpointed files of '${name}' cannot be restored: ${problem}`);
    work.step(`Restore the checkpointed files of '${name}'`);
  }
}
