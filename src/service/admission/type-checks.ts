import { checkVolumeNetwork, describeIscsiTargets, describeResourceTypes, findNetworks } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { isFormerContainer } from "../../model/containers/former.ts";
import { IMAGE } from "../../model/containers/images.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { isFileServer } from "../../model/file-servers/types.ts";
import { same } from "../../model/identifiers.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { wholeTypeName } from "../../model/roles/agents.ts";
import { HIDDEN, isSealed, SECRET_MARK } from "../../model/secrets.ts";
import { diskSpecOf, PHYSICAL_DISK } from "../../model/storage/disks.ts";
import { ISCSI_TARGET_SERVER, readIscsiSettings, wwidOf } from "../../model/storage/iscsi.ts";
import { VOLUME_SERVER } from "../../model/storage/volumes.ts";

/** The checks that single types add to those of command-check.ts. */

type Values = Readonly<Record<"before" | "change" | "values", PropertyBag>>;

/** @param self the id of the resource; null = it is new */
export function checkForType(
  state: ClusterState,
  type: string,
  { before, change, values }: Values,
  self: string | null,
): void {
  if (type === ISCSI_TARGET_SERVER) refuseSameIdentity(state, values, self);
  if (isFileServer(type)) checkPasswords(values);
  if (type === VOLUME_SERVER && (change["Network"] ?? "") !== "")
    checkVolumeNetwork(state, change["Network"], "Network");
  if (type === PHYSICAL_DISK && before["DiskDriver"] === "drbd") checkNetworksOfDisk(state, change);
}

/** A network that does not exist would stop the replication. */
function checkNetworksOfDisk(state: ClusterState, change: PropertyBag): void {
  const list = diskSpecOf(change).settings["network"] ?? "";
  if (list !== "") findNetworks(state, list, "DiskSettings");
}

/** A server ignores what is not a hash, so the user could not log in. The error repeats no part of the value. */
function checkPasswords(values: PropertyBag): void {
  for (const pair of (values["Passwords"] ?? []) as readonly string[]) {
    const [, hash = ""] = /^[^=]+=(.*)$/s.exec(pair) ?? [];
    if (hash !== HIDDEN && !isSealed(hash) && !/^[\da-f]{32}$/i.test(hash.replace(SECRET_MARK, "")))
      throw invalid("Passwords", "each is USER=HASH, with an NT hash. To set a password: muster share user set --help");
  }
}

/** A role that was copied in an exported file. Multipath would take two disks with one WWID for paths to one disk. */
function refuseSameIdentity(state: ClusterState, values: PropertyBag, self: string | null): void {
  const { targets, disks } = readIscsiSettings(values);
  const own = self === null ? null : state.tables.resources.get(self)?.name;
  for (const other of describeIscsiTargets(state).filter(({ resource }) => resource !== own)) {
    if (targets.some(({ iqn }) => iqn === other.iqn))
      throw invalid("Targets", `role '${other.role}' has a target with the IQN ${other.iqn} already`);
    const twin = disks.find(({ serial }) => other.disks.some(({ wwid }) => wwid === wwidOf(serial)));
    if (twin !== undefined)
      throw invalid("VirtualDisks", `'${twin.name}' has the serial number of a disk of role '${other.role}'`);
  }
}

/** The core cannot refuse it, because that of release 0.6.0 decides until the level is raised. */
export function refuseFormerContainer(
  state: ClusterState,
  typeName: string,
  given: PropertyBag = {},
  before: PropertyBag = {},
): void {
  if (isFormerContainer({ type: typeName, privateProperties: before })) return;
  const [, image = ""] = Object.entries(given).find(([name]) => same(name, IMAGE)) ?? [];
  if (image === "") return;
  const type = describeResourceTypes(state).find(({ name }) => same(name, wholeTypeName(String(typeName))))?.name ?? "";
  if (isFormerContainer({ type, privateProperties: { [IMAGE]: image } }))
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: IMAGE,
      problem: "a Generic Application no longer runs a container",
      next: "Create a container with --image, or 'image' in a file. See: muster role create --help",
    });
}
