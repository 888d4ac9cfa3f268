import type { BackupManifest } from "../../model/backup-manifest.ts";
import { savedDisksOf } from "../../model/backups/contents.ts";
import type { Replacement } from "../../model/backups/replacements.ts";
import type { ResourceDocument } from "../../model/cluster-document.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { hardwareValues } from "../../model/roles/vm-plans.ts";
import { SECRET_MARK } from "../../model/secrets.ts";
import { bootOrderOf } from "../../model/vms/live-changes.ts";
import { isInCeph, vmSpecOf, vmValue } from "../../model/vms/spec.ts";
import type { VmDisk, VmSpec } from "../../model/vms/spec.ts";
import type { ClusterState } from "../state/state.ts";
import { described, replacementsOf } from "./replacements.ts";
import { databaseServerOf } from "./sources.ts";

/** Plans the copy that the test of a backup restores, and its location. The copy names no path of the live role. */

interface Copy {
  /** The resource's name in the backup. */
  readonly resource: string;
  /** The directory that contains all replacements of this copy. */
  readonly directory: string;
  readonly replacements: readonly Replacement[];
}

export interface GuestCopy extends Copy {
  readonly kind: "guest";
  /** Without adapters, shared disks, and the media that are not in the backup. */
  readonly spec: VmSpec;
  readonly bootOrder: readonly string[];
  /** The backup shows that an agent has frozen the guest. */
  readonly hadAgent: boolean;
}

export interface DatabaseCopy extends Copy {
  readonly kind: "database";
  readonly database: Extract<Replacement, { kind: "database" }>;
  /** NAME=VALUE, for a server whose settings are not in its directory. */
  readonly settings: readonly string[];
}

/**
 * The guests and databases of a backup, each with a directory of its own in `parent`.
 *
 * @throws MusterError if the backup lacks a disk, or its settings are invalid
 */
export function copiesForTest(state: ClusterState, manifest: BackupManifest, parent: string) {
  const { resources = {} } = manifest.role!.document;
  const replacementsFor = (name: string, resource: ResourceDocument): Replacement[] => {
    // Files are only read. Their parts must keep their positions.
    const parts = manifest.parts.map((one) => (one.kind === "files" ? { ...one, kind: "log" as const } : one));
    // Its sandbox isolates it. The steps for a copy would start its server outside of that.
    const destination = { document: { resources: { [name]: resource } }, names: { [name]: name }, isCopy: false };
    return replacementsOf(state, undefined, { ...manifest, parts }, destination);
  };
  return Object.entries(resources).flatMap(([name, resource], at): (GuestCopy | DatabaseCopy)[] => {
    const place = { resource: name, directory: `${parent}/${at}` };
    const { properties = {} } = resource;
    if (traitsOf(resource.type).hasImages) {
      const { restored, spec } = guestIn(place.directory, vmSpecOf(properties));
      const moved = { ...resource, properties: { ...properties, ...hardwareValues(restored) } };
      const bootOrder = bootOrderOf(spec, vmValue(properties, "BootOrder") as readonly string[]);
      const hadAgent = manifest.wasFrozen === true;
      return [{ kind: "guest", ...place, replacements: replacementsFor(name, moved), spec, bootOrder, hadAgent }];
    }
    if (databaseServerOf(described(resource)) === null) return [];
    const [found] = replacementsFor(name, resource);
    if (found?.kind !== "database") throw new Error(`it lacks the database of '${name}'`);
    const { dataId: _member, ...database } = { ...found, directory: `${place.directory}/data` };
    const marked = (properties["Settings"] ?? []) as readonly string[];
    const settings = marked.map((pair) => pair.replace(new RegExp(`(?<=^[^=]*=)${SECRET_MARK}`), ""));
    return [{ kind: "database", ...place, replacements: [database], database, settings }];
  });
}

/** @returns the hardware as it is restored, and as it runs. An image of Ceph is copied as it is, in any format */
function guestIn(directory: string, saved: VmSpec): { restored: VmSpec; spec: VmSpec } {
  const inBackup = savedDisksOf(saved);
  const present = saved.disks.filter(({ kind }) => kind !== "iscsi");
  const disks = present.map((disk): VmDisk => {
    if (!inBackup.includes(disk)) return { ...disk, kind: "empty", source: "", settings: {} };
    return { ...disk, kind: "file", source: `${directory}/${disk.name}.image`, settings: {} };
  });
  const spec = { ...saved, stateDirectory: directory, disks, networks: [] };
  const copied = disks.map((disk, at): VmDisk => (isInCeph(present[at]!) ? { ...disk, format: "raw" } : disk));
  return { restored: { ...spec, disks: copied }, spec };
}
