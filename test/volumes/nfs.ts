import { formCluster } from "../../src/cli/lab-cluster.ts";
import { PROFILE } from "../storage/rounds/database.ts";
import { VOLUME } from "./rig.ts";
import type { VolumeRig } from "./rig.ts";

/** A volume on the first of two iSCSI disks. */
export const nfs: VolumeRig = {
  lab: {
    kernel: { storage: "iscsi", disks: [1024 ** 3, 1024 ** 3], needsGate: true, packages: ["qemu-utils", "python3"] },
  },
  async setUp(cluster) {
    await formCluster(cluster.lab, PROFILE);
    // The same node is lost again and again on purpose.
    await cluster.muster("n1", "cluster", "set", "QuarantineThreshold=0");
    await cluster.muster("n1", "disk", "add", VOLUME, cluster.lab.storage!.disks[0]!.device, "--timeout", "3m");
    await cluster.muster("n1", "volume", "add", VOLUME, "--timeout", "3m");
  },
};
