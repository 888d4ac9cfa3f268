import type { CephFileSystem } from "../../../model/cephfs.ts";
import { fence, requireRights } from "../../ceph/blocklist.ts";
import { KEY_PREFIX, requirePrograms, run } from "../../ceph/programs.ts";
import type { Site, VolumeEngine } from "../contract.ts";
import { killFuse, mountByFuse, whyNoFuse } from "./fuse.ts";
import { confirmFence } from "./metadata-servers.ts";
import { addRecord, readRecords, removeRecords } from "./records.ts";
import type { CephSite } from "./records.ts";

/** A file system of Ceph. No data pass through the coordinator: it only fences (docs/safety.md, "Volumes on CephFS"). */

/** A check of a node that takes 10 s has no result. */
const LOOK_LIMIT_MS = 9_000;

export const cephfsEngine: VolumeEngine = {
  // The client answers from its cache for everything else, or asks only a monitor.
  probedDirectory: ".snap",

  async connect() {
    const problem = whyNoClient();
    if (problem !== null) throw new Error(problem);
  },

  disconnect: async () => undefined,

  cutClient: ({ clusterId }, name) => killFuse(clusterId, name),

  async mount(site, client, path) {
    const address = await mountByFuse(cephSiteOf(site), client, path);
    await addRecord(cephSiteOf(site), { client, address });
  },

  wake: async () => undefined,

  inheritedClients: async (site) => (await readRecords(cephSiteOf(site))).map(({ client }) => client),

  async admit(site, clients, requireCurrent) {
    const cephSite = cephSiteOf(site);
    const barred = (await readRecords(cephSite)).filter(({ client }) => !clients.includes(client));
    if (barred.length === 0) return;
    // A former coordinator would take the clients of its successor for old ones.
    requireCurrent();
    const addresses = barred.map(({ address }) => address);
    await fence(cephSite.ceph, addresses, addresses, async () => requireCurrent());
    await confirmFence(cephSite.ceph, addresses);
    // No role waits for this. A record that stays is fenced again next time.
    void removeRecords(cephSite, barred).catch(() => undefined);
  },

  endGrace: async () => undefined,
};

function cephSiteOf({ clusterId, volume }: Site): CephSite {
  return { clusterId, name: volume.name, ceph: volume.ceph! };
}

/** What is not installed, as a clause; null = nothing. */
export function whyNoClient(): string | null {
  try {
    requirePrograms();
  } catch (error) {
    return (error as Error).message;
  }
  return whyNoFuse();
}

/** Asks Ceph, and changes nothing. @returns as a clause; null = the file system exists, and the key may fence */
export function whyNoFileSystem(ceph: CephFileSystem): Promise<string | null> {
  return Promise.all([
    run(ceph, "ceph", ["fs", "get", ceph.fileSystem], LOOK_LIMIT_MS),
    run(ceph, "ceph", ["config-key", "rm", `${KEY_PREFIX}none`], LOOK_LIMIT_MS),
    requireRights(ceph, LOOK_LIMIT_MS),
  ]).then(
    () => null,
    (error: Error) => error.message,
  );
}
