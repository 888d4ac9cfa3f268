import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import type { Lab } from "../../src/lab/lab.ts";
import { Backups } from "../backups/support/backups.ts";
import type { LabCluster } from "../lab/support/cluster.ts";
import { SharedDisk } from "../lab/support/shared-disk.ts";
import { withLab } from "../lab/support/with-lab.ts";

/** The two machines on which earlier releases were recorded, and on which this one opens what they have stored. */

/** The recorded configurations name their disks and guests by paths in it, so it is the same in every run. */
export const SHARED = "/tmp/muster-recorded";
export const DISKS = ["files", "data"] as const;
export const GUEST_DISK = `${SHARED}/guests/web/disk0.qcow2`;
export const SHARE = { address: "10.77.0.61", user: "clerk", password: "ink and paper 1" };
export const DATABASE = "PGPASSWORD=secret psql -XAt -v ON_ERROR_STOP=1 -h 10.77.0.70 -U shop postgres -c";

/** New machines with empty disks. The body makes their cluster. */
export async function withHosts(body: (lab: Lab, disks: ReadonlyMap<string, SharedDisk>) => Promise<void>) {
  rmSync(SHARED, { recursive: true, force: true });
  mkdirSync(`${SHARED}/guests`, { recursive: true });
  writeFileSync(`${SHARED}/password`, "open sesame\n");
  const disks = new Map(DISKS.map((name) => [name, new SharedDisk(`${SHARED}/${name}.disk`)]));
  try {
    await withLab({ hosts: 2, hasSystemd: true, visible: [SHARED] }, async (lab) => {
      for (const host of lab.hosts) for (const disk of disks.values()) await disk.attach(host);
      await body(lab, disks);
    });
  } finally {
    for (const disk of disks.values()) disk.close();
    rmSync(SHARED, { recursive: true, force: true });
  }
}

export function backupsOf(cluster: LabCluster): Backups {
  const options = ["--password-file", `${SHARED}/password`];
  return new Backups(cluster, { repository: `${SHARED}/repository`, options, close: async () => undefined }, "n1");
}
