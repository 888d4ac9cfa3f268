import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LabHost } from "../../../src/lab/lab.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { NETWORKS, prepareHypervisor } from "./site.ts";

export interface OneNode {
  readonly cluster: LabCluster;
  readonly host: LabHost;
  /** A directory that the node, the client and the test see. */
  readonly shared: string;
  /** @param line without `muster` */
  readonly muster: (line: string, ...more: readonly string[]) => Promise<string>;
}

/** The networks and the bridge of a `VmSite` with only `n1`, for guests that do not move. */
export async function withOneNode(body: (site: OneNode) => Promise<void>): Promise<void> {
  const shared = mkdtempSync(join(tmpdir(), "muster-machines-"));
  const logs = ["/var/lib/muster/nodes/*/*.log", "/var/lib/muster/output/*.log"];
  try {
    await withLab({ hosts: 1, networks: NETWORKS, visible: [shared], logs }, async (lab) => {
      const host = lab.host("n1");
      await prepareHypervisor(host);
      const cluster = await LabCluster.create(lab, { profile: "slow" });
      const muster: OneNode["muster"] = (line, ...more) => cluster.muster("n1", ...parseCommandLine(line), ...more);
      await body({ cluster, host, shared, muster });
    });
  } finally {
    rmSync(shared, { recursive: true, force: true });
  }
}
