import { clientAddressOf } from "../../model/resource-types.ts";
import { diskOf } from "../../model/storage/disks.ts";
import { diskFile, iscsiDirectory, ISCSI_PORT, portalOf, readOutcome, wwidOf } from "../../model/storage/iscsi.ts";
import type { IscsiDisk, IscsiDiskView, IscsiStatus, IscsiTarget, IscsiTargetView } from "../../model/storage/iscsi.ts";
import { iscsiServers } from "../state/iscsi.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";

/** The targets of all iSCSI Target Servers, with their virtual disks. Reads only. */
export function describeIscsiTargets(state: ClusterState): IscsiTargetView[] {
  const { resources, resourceRuntime, memos } = state.tables;
  return iscsiServers(state).flatMap(({ server, settings: { targets, disks } }) => {
    const values = server.privateProperties;
    const providers = server.dependencies.flat().map((id) => resources.get(id)!);
    const mountPoint = providers.find((one) => diskOf(one) !== null)?.privateProperties["MountPoint"];
    const addresses = providers.flatMap((one) => clientAddressOf(one) ?? []);
    const statusOf = (subject: IscsiTarget | IscsiDisk): IscsiStatus =>
      state.sight === null && resourceRuntime.get(server.id)?.state === "Online"
        ? readOutcome(values, memos.get(server.id)?.text ?? "", [...targets, ...disks].indexOf(subject))
        : { state: "Offline", problem: null };
    const describeDisk = (disk: IscsiDisk): IscsiDiskView => {
      const { target: _target, ...own } = disk;
      const file = mountPoint === undefined ? null : diskFile(iscsiDirectory(String(mountPoint)), disk.name);
      return { ...own, wwid: wwidOf(disk.serial), file, ...statusOf(disk) };
    };
    return targets.map((target) => {
      const { secretVersion: _version, ...own } = target;
      return {
        ...own,
        role: groupOf(state, server).name,
        resource: server.name,
        portals: addresses.map((address) => portalOf(address, Number(values["Port"] ?? ISCSI_PORT))),
        ...statusOf(target),
        disks: disks.filter((disk) => disk.target === target.name).map(describeDisk),
      };
    });
  });
}
