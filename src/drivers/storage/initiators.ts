import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import type { BlockDevice } from "./devices.ts";
import { allPathsOf } from "./disks/scsi/paths.ts";

/** With this id, a controller shares its registration with no other. */
const NO_HOST_ID = /^[0-]+$/;

/** The iSCSI names, or the NVMe host ids and NQNs, under which this node has connected to the disk. */
export function initiatorsOf(device: BlockDevice, sysfs = "/sys"): string[] {
  const names = allPathsOf(device).flatMap((path) => {
    try {
      const session = /\/(session\d+)\//.exec(realpathSync(`${sysfs}/block/${path}`))?.[1];
      const files = session
        ? [`${sysfs}/class/iscsi_session/${session}/initiatorname`]
        : hostFilesOf(`${sysfs}/block/${path}/device`);
      return files.map((file) => readFileSync(file, "utf8").trim());
    } catch {
      return [];
    }
  });
  return [...new Set(names)].filter((name) => !NO_HOST_ID.test(name)).sort();
}

/** Only the controllers of a fabric have them. @param parent a controller, or with NVMe multipath their subsystem */
function hostFilesOf(parent: string): string[] {
  return [".", ...readdirSync(parent).filter((name) => /^nvme\d+$/.test(name))]
    .flatMap((controller) => ["hostid", "hostnqn"].map((name) => `${parent}/${controller}/${name}`))
    .filter((file) => existsSync(file));
}
