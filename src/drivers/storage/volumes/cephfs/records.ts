import type { CephFileSystem } from "../../../../model/storage/cephfs.ts";
import { KEY_PREFIX, run, runAll } from "../../ceph/programs.ts";

/**
 * The addresses of the clients of a volume, kept by Ceph's monitors. The log forgets a client when its node returns, or
 * after a forced start, and an MDS cannot list its sessions when it was on the lost node. Each mount writes only its
 * own key, so no address here belongs to a client outside the cluster.
 */

export interface CephSite {
  readonly clusterId: string;
  readonly name: string;
  readonly ceph: CephFileSystem;
}

export interface ClientRecord {
  readonly client: string;
  /** `IP:0/NONCE`. */
  readonly address: string;
}

function prefixOf({ clusterId, name }: CephSite): string {
  return `${KEY_PREFIX}${clusterId}/${name}/`;
}

export async function readRecords(site: CephSite): Promise<ClientRecord[]> {
  const prefix = prefixOf(site);
  const all = JSON.parse(await run(site.ceph, "ceph", ["config-key", "dump", prefix])) as Record<string, string>;
  return Object.entries(all).map(([key, address]) => ({ client: key.slice(prefix.length), address }));
}

export async function addRecord(site: CephSite, { client, address }: ClientRecord): Promise<void> {
  await run(site.ceph, "ceph", ["config-key", "set", prefixOf(site) + client, address]);
}

/** Only for clients that are fenced. */
export async function removeRecords(site: CephSite, records: readonly ClientRecord[]): Promise<void> {
  const commands = records.map(({ client }) => `config-key rm ${prefixOf(site)}${client}`);
  await runAll(site.ceph, commands);
}
