import { formCluster } from "../../src/cli/lab-cluster.ts";
import { PROFILE } from "../storage/rounds/database.ts";
import { FILE_SYSTEM, prepareHost, startCeph } from "./ceph.ts";
import { VOLUME } from "./rig.ts";
import type { VolumeRig } from "./rig.ts";

/** A volume on CephFS, on hosts that are namespaces. */
export function cephfsRig(profile = PROFILE): VolumeRig {
  return {
    lab: {},
    afterPowerOn: prepareHost,
    async setUp(cluster) {
      for (const host of cluster.lab.hosts) await prepareHost(host);
      await startCeph(cluster.lab);
      await formCluster(cluster.lab, profile);
      // The same node is lost again and again on purpose.
      await cluster.muster("n1", "cluster", "set", "QuarantineThreshold=0");
      await cluster.muster("n1", "volume", "add", "--cephfs", FILE_SYSTEM, "--name", VOLUME, "--timeout", "3m");
    },
  };
}
